package hook

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestOnlyAClientErrorIsAWebhooksNo(t *testing.T) {
	simnet.RealTime(t, "kernel sockets")
	for status, broken := range map[int]bool{http.StatusConflict: false, http.StatusBadGateway: true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		_, err := Spec{URL: server.URL, Timeout: MaxTimeout}.Run(t.Context(), Event{})
		server.Close()
		if !errors.Is(err, ErrFailed) || errors.Is(err, ErrNoAnswer) != broken {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
