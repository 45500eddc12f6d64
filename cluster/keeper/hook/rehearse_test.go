package hook

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestRehearse(t *testing.T) {
	simnet.RealTime(t, "sockets for the webhook's own dialer")
	ran := filepath.Join(t.TempDir(), "ran")
	script := func(head string, mode os.FileMode) Spec {
		path := filepath.Join(t.TempDir(), "hook")
		if err := os.WriteFile(path, []byte(head+"touch "+ran+"\n"), mode); err != nil {
			t.Fatal(err)
		}
		return Spec{Program: []string{path}}
	}
	receiver := func(start func(*httptest.Server)) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request arrived") }))
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		start(s)
		t.Cleanup(s.Close)
		return s.URL + "/token-in-the-path"
	}
	plain := receiver((*httptest.Server).Start)
	for _, test := range []struct {
		spec Spec
		want string
	}{
		{script("#!/bin/sh -e\n", 0o755), "<nil>"},
		{Spec{Program: []string{"/bin/sh"}}, "<nil>"},
		{script("#!/bin/sh\n", 0o644), "permission denied"},
		{script("#!/bin/sh\r\n", 0o755), "interpreter"},
		{script("", 0o755), "no #! line"},
		{Spec{Program: []string{ran}}, "no such file"},
		{Spec{URL: plain}, "<nil>"},
		{Spec{URL: plain, Secret: func() (string, error) { return "", errors.New("gone") }}, "secret cannot be read"},
		{Spec{URL: receiver((*httptest.Server).StartTLS)}, "certificate"},
		{Spec{URL: receiver(func(s *httptest.Server) { s.Start(); s.Close() })}, "cannot be reached"},
	} {
		if got := fmt.Sprint(test.spec.Rehearse(t.Context())); !strings.Contains(got, test.want) || strings.Contains(got, "token-in") {
			t.Errorf("%v%s: %s, want %s", test.spec.Program, test.spec.URL, got, test.want)
		}
	}
}
