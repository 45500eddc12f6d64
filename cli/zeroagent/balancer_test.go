package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// behind is a replica with that lag.
type behind time.Duration

func (behind) ServesWrites() error { return errors.New("read-only") }

func (b behind) ServesReads(maxLag time.Duration) error {
	if maxLag >= 0 && time.Duration(b) > maxLag {
		return errors.New("too far behind")
	}
	return nil
}

func TestBalancerRequests(t *testing.T) {
	mux := http.NewServeMux()
	serveBalancers(mux, behind(3*time.Second))
	for _, test := range []struct {
		request string
		status  int
		body    string
	}{
		{"GET /replica", 200, "ok"}, {"HEAD /replica?lag=3s", 200, ""}, {"OPTIONS /replica?lag=3", 200, "ok"},
		{"GET /replica?lag=2s", 503, "too far behind"}, {"GET /replica?lag=0", 503, "too far behind"},
		{"GET /primary", 503, "read-only"}, {"OPTIONS /primary", 503, "read-only"}, {"POST /primary", 405, ""},
		{"GET /replica?lag=", 400, "want a duration"}, {"GET /replica?lag=-1s", 400, "want a duration"}, {"GET /replica?lag=1MB", 400, "want a duration"},
		{"GET /replica?lagg=1s", 400, "one parameter"}, {"GET /replica?lag=1s&lag=9s", 400, "one parameter"}, {"GET /replica?lag=%zz", 400, "one parameter"},
		{"GET /primary?lag=1s", 400, "no parameter"},
	} {
		method, target, _ := strings.Cut(test.request, " ")
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(method, target, nil))
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.body) {
			t.Errorf("%s: %d %s", test.request, w.Code, w.Body)
		}
	}
}
