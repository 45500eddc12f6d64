package containers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
)

// podStates answers for a StatefulSet with one letter for each pod. Lower case is outdated.
// r: ready, y: ready for less than minReadySeconds, l: ready on a lost node, u: unready, p: Pending, t: terminating, -: missing.
func podStates(states string, evicted chan<- string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name, kinds := path.Base(r.URL.Path), strings.ToLower(states)
		switch name {
		case "eviction":
			evicted <- path.Base(path.Dir(r.URL.Path))
			fmt.Fprint(w, "{}")
		case "zero-db":
			fmt.Fprintf(w, `{"metadata": {"annotations": {"zero-stamp": "now"}}, "spec": {"replicas": 3},
				"status": {"updateRevision": "true", "replicas": %d, "availableReplicas": %d}}`, len(states), 3-strings.Count(kinds, "y"))
		default:
			i := name[len(name)-1] - '0'
			kind := kinds[i]
			if kind == '-' {
				http.Error(w, `{"reason": "NotFound"}`, http.StatusNotFound)
				return
			}
			fmt.Fprintf(w, `{"metadata": {"uid": "1", "deletionTimestamp": %q, "labels": {"controller-revision-hash": "%v"}},
				"status": {"podIP": "%c", "phase": %q, "conditions": [{"type": "Ready", "status": %q}]}}`, map[byte]string{'t': "soon"}[kind],
				kind != states[i], kind, map[byte]string{'p': "Pending"}[kind], map[bool]string{true: "True"}[kind != 'u' && kind != 'p'])
		}
	}
}

func TestARolloutStopsNoPodWhileAnotherIsAbsent(t *testing.T) {
	mux := http.NewServeMux()
	k := podOf(t, mux)
	for states, want := range map[string]string{
		"rrr": "2", "rrR": "1", "rRR": "0", "RRR": "",
		"Prr": "", "Urr": "", "trr": "", "-rr": "", "Lrr": "", "UrR": "", "rrU": "", "rrY": "", "uur": "", "rrrt": "",
		"prr": "0", "urr": "0", "Ppr": "1",
	} {
		evicted := make(chan string, len(states))
		k.namespace = states
		mux.Handle(k.in(core, ""), podStates(states, evicted))
		mux.Handle(k.in("apis/apps/v1", ""), podStates(states, evicted))
		probe := func(_ context.Context, ip string) error { return map[string]error{"l": context.DeadlineExceeded}[ip] }
		if _, err := (Rollout{k, "zero-db", "earlier", probe}).Step(t.Context()); !errors.Is(err, errOtherStamp) {
			t.Errorf("%s: the pod of an earlier revision got %v", states, err)
		}
		_, err := Rollout{k, "zero-db", "now", probe}.Step(t.Context())
		got := ""
		for len(evicted) > 0 {
			got += strings.TrimPrefix(<-evicted, "zero-db-")
		}
		if waits := want == "" && states != "RRR"; got != want || waits != (err != nil) {
			t.Errorf("%s: evicted %q, want %q (%v)", states, got, want, err)
		}
	}
}
