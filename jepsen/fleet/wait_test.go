package fleet

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func TestWaitHTTP(t *testing.T) {
	var asked atomic.Int32
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) < 3 {
			http.Error(w, "no leader", http.StatusServiceUnavailable)
		}
	}))
	defer srv.Close()
	if err := WaitHTTP(limited(t), srv.URL, StatusOK); err != nil {
		t.Fatal(err)
	}
	if n := asked.Load(); n != 3 {
		t.Errorf("asked %d times, want 3", n)
	}
	asked.Store(-1 << 30)
	ctx, cancel := context.WithCancel(limited(t))
	defer cancel()
	answers := 0
	twice := func(status int, body []byte) error {
		if answers++; answers == 2 {
			cancel()
		}
		return StatusOK(status, body)
	}
	if err := WaitHTTP(ctx, srv.URL, twice); err == nil || !strings.Contains(err.Error(), "no leader") {
		t.Errorf("got %v, want the server's last answer in it", err)
	}
}

func TestProcWaitHTTPSeesTheEnd(t *testing.T) {
	f := newTestFleet(t)
	ports, err := f.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	p := shell(t, f, "p", "until [ -e end ]; do sleep 0.01; done; sleep 0.05; echo the disk is full; exit 1")
	p.ExpectEnd()
	if err := os.WriteFile(filepath.Join(p.Dir(), "end"), nil, 0o600); err != nil { // an earlier end would fail the start
		t.Fatal(err)
	}
	err = p.WaitHTTP(limited(t), "http://"+Host{}.Addr(ports[0])+"/readyz", StatusOK)
	if err == nil || !strings.Contains(err.Error(), "exit 1") || !strings.Contains(err.Error(), "the disk is full") {
		t.Errorf("got %v, want the end of the process and its log", err)
	}
	if !strings.Contains(p.LogTail(1), "the disk is full") || strings.Contains(p.LogTail(1), "---") {
		t.Errorf("the last line of the log: %q", p.LogTail(1))
	}
}
