package hooks

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// notifierOf returns the Notifier of a leader whose checks return these findings.
func notifierOf(env *feature.Env, specs []hook.Spec, settle time.Duration, findings func() []api.Finding) *Notifier {
	timeline := new(incident.Timeline)
	timeline.Lead(env.Now())
	return NewNotifier(env, specs, settle, timeline, func() { timeline.Record(incident.Fold(findings(), incident.Fleet{}), env.Now()) })
}

// pager is a webhook's receiver, and the findings that it should learn.
type pager struct {
	mu      sync.Mutex
	current []api.Finding
	heard   []string
	refuses string // the events of this subject
}

func (p *pager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var e hook.Event
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil || e.Finding.Subject == p.refuses {
		http.Error(w, "not this one", http.StatusBadRequest)
		return
	}
	p.heard = append(p.heard, e.Hook+" "+e.Event+" "+e.Finding.Subject+e.Finding.Incident) // released hooks know no incident
}

func (p *pager) findings() []api.Finding {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

func (p *pager) set(refuses string, subjects ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuses, p.current = refuses, nil
	for _, subject := range subjects {
		p.current = append(p.current, finding.ProxyDown.About(subject, "it is down"))
	}
}

// hears waits for exactly these further events, in any order.
func (p *pager) hears(t *testing.T, want ...string) {
	t.Helper()
	testkit.Eventually(t, strings.Join(want, ", "), func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.heard) >= len(want)
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.Sort(p.heard)
	if !slices.Equal(p.heard, want) {
		t.Fatalf("heard %q, want %q", p.heard, want)
	}
	p.heard = nil
}

func TestNotifier(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		env, store := envtest.New(t)
		store.Must(&fsm.RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 9})
		store.Must(&fsm.RaiseFeatureLevel{Level: 9})
		p := &pager{}
		server := envtest.ServeHTTP(t, p)
		specs := []hook.Spec{
			{Name: "pager", On: []string{hook.FindingRaised, hook.FindingCleared}, URL: server.URL},
			{Name: "vip", On: []string{"switch/after"}, URL: server.URL},
		}
		lead := func(specs []hook.Spec) (n *Notifier, stop func()) {
			n = notifierOf(env, specs, 16*time.Millisecond, p.findings)
			ctx, cancel := context.WithCancel(t.Context())
			var term sync.WaitGroup
			term.Go(func() { n.Lead(ctx, envtest.Term) })
			t.Cleanup(term.Wait)
			return n, func() { cancel(); term.Wait() }
		}
		stored := func(want int) {
			t.Helper()
			testkit.Eventually(t, "the notices are stored", func() bool { return len(store.State().Notices()) == want })
		}

		p.set("a", "a", "b", "c")
		n, stop := lead(specs)
		p.hears(t, "pager finding/raised b", "pager finding/raised c") // a refused event blocks no other
		testkit.Eventually(t, "the hook is known to fail", func() bool { return strings.Contains(n.Failing()["pager"], "400") })
		p.set("", "a", "b", "c")
		p.hears(t, "pager finding/raised a")
		testkit.Eventually(t, "the hook works again", func() bool { return len(n.Failing()) == 0 })
		stored(3)
		stop()

		p.set("", "c", "d") // between two leaders
		_, stop = lead(specs)
		p.hears(t, "pager finding/cleared a", "pager finding/cleared b", "pager finding/raised d")
		stored(2)
		stop()

		_, stop = lead(specs[1:]) // the hook was taken out
		stored(0)
		stop()
		p.hears(t)
	})
}
