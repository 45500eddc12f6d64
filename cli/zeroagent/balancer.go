package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/zerokeeper/zero/transport/literal"
)

const (
	primaryPath = "/primary"
	replicaPath = "/replica"
	memberPath  = "/memberz"
)

// balancerChecks says whether a load balancer may send clients to the server: see agent.Agent.
type balancerChecks interface {
	ServesWrites() error
	ServesReads(maxLag time.Duration) error
}

// serveBalancers answers /primary and /replica with 200, or with 503 and the reason.
func serveBalancers(mux *http.ServeMux, server balancerChecks) {
	for _, method := range []string{http.MethodGet, http.MethodOptions} { // GET includes HEAD; OPTIONS is HAProxy's default
		mux.HandleFunc(method+" "+primaryPath, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.RawQuery != "" {
				http.Error(w, "/primary takes no parameter", http.StatusBadRequest)
				return
			}
			answerBalancer(w, server.ServesWrites())
		})
		mux.HandleFunc(method+" "+replicaPath, func(w http.ResponseWriter, r *http.Request) {
			maxLag, err := lagOf(r.URL.RawQuery)
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			answerBalancer(w, server.ServesReads(maxLag))
		})
	}
}

// serveMembership answers /memberz, for which a rollout waits before it stops the next server.
func serveMembership(mux *http.ServeMux, isMember func() error) {
	mux.HandleFunc(http.MethodGet+" "+memberPath, func(w http.ResponseWriter, _ *http.Request) { answerBalancer(w, isMember()) })
}

// lagOf reads the query of /replica. Without a limit the result is negative. A misspelt parameter must not lift the limit.
func lagOf(rawQuery string) (time.Duration, error) {
	query, err := url.ParseQuery(rawQuery)
	switch {
	case err == nil && len(query) == 0:
		return -1, nil
	case err != nil || len(query) > 1 || len(query["lag"]) != 1:
		return 0, errors.New("/replica takes one parameter, as in ?lag=5s")
	}
	lag, err := literal.Seconds(query.Get("lag"))
	if err != nil || lag < 0 {
		return 0, fmt.Errorf("lag %.40q: want a duration, as in 5s", query.Get("lag"))
	}
	return lag, nil
}

func answerBalancer(w http.ResponseWriter, refusal error) {
	w.Header().Set("Cache-Control", "no-store")
	if refusal != nil {
		http.Error(w, refusal.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}
