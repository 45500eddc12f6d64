package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// restartAll restarts every database and keeper pod under load, with no wait between the rounds but the rollout's own.
func (s *scene) restartAll(rounds int) {
	a := s.startApplication()
	for range rounds {
		before := s.containers("keeper,db")
		s.restart("statefulset/zero-db", "statefulset/zero-keeper")
		for name, id := range s.containers("keeper,db") {
			if id == before[name] {
				s.Errorf("the rollout left out %s", name)
			}
		}
	}
	if o := a.finishUndisturbed(); o.planned < rounds {
		s.Errorf("%d hand-overs in %d rounds", o.planned, rounds)
	}
}

// TestRestarts leaves the pace of the rollouts to readiness alone. The chart's pause between two pods is for DNS caches.
func TestRestarts(t *testing.T) {
	s := installed(t)
	s.upgrade("minReadySeconds=0")
	s.restartAll(2)
}

// TestStaleDNS lets each new pod's name give its old address, or none, for up to 30 s.
func TestStaleDNS(t *testing.T) {
	s := installed(t)
	s.upgrade("minReadySeconds=" + s.text(s.helm("show", "values", chart, "--jsonpath={.minReadySeconds}")))
	defer s.lab("dns", "fresh")
	s.lab("dns", "stale")
	s.restartAll(1)
}

func TestEvictions(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	for _, pair := range [][2]string{{s.primary(), s.replica()}, {"zero-keeper-1", "zero-keeper-2"}} {
		s.await("the first eviction", func() error { return s.evict(pair[0]) })
		if err := s.evict(pair[1]); err == nil || !strings.Contains(err.Error(), "disruption budget") {
			t.Fatalf("the eviction of %s after %s: got %v, want the budget's refusal", pair[1], pair[0], err)
		}
		s.await("the second eviction", func() error { return s.evict(pair[1]) })
		s.awaitHealth()
	}
	a.finishUndisturbed()
}

// TestDrain allows client errors only if the node has a proxy, whose sessions end with it.
func TestDrain(t *testing.T) {
	s := installed(t)
	a := s.startApplication()
	node := s.pod(s.primary()).Spec.NodeName
	hasProxy := slices.ContainsFunc(s.pods("proxy"), func(p pod) bool { return p.Spec.NodeName == node })
	func() {
		defer func() { s.text(s.kubectl("uncordon", node)) }()
		s.text(s.kubectl("drain", node, "--delete-emptydir-data", "--timeout="+patience.String()))
		a.awaitWrites(10 * time.Second)
	}()
	if o := a.finish(); o.failovers > 0 || o.planned == 0 || len(o.failures) > connections || len(o.failures) > 0 && !hasProxy {
		t.Errorf("want a hand-over, no failover, and only the errors of a proxy's sessions; the node had a proxy: %v", hasProxy)
	}
}

func TestReplacedProxies(t *testing.T) {
	s := installed(t)
	awaitLapse := func(how string) {
		begin := time.Now()
		s.awaitHealth()
		s.await("the lapse of the old identities", func() error {
			var trust api.TrustStatusAnswer
			s.ask(&trust, "trust", "status")
			var enrolled, running []string
			for _, e := range trust.Identities {
				if e.Role == "proxy" && e.Revoked.IsZero() {
					enrolled = append(enrolled, e.Name)
				}
			}
			for _, p := range s.pods("proxy") {
				running = append(running, p.Metadata.Name)
			}
			if !slices.Equal(enrolled, running) {
				return fmt.Errorf("the roster has %v, and the pods are %v", enrolled, running)
			}
			return nil
		})
		s.figure("the identity of a %s proxy lapsed after %.0f s", how, time.Since(begin).Seconds())
	}
	a := s.startApplication()
	s.restart("deployment/zero-proxy")
	awaitLapse("stopped")
	if failed := a.Reads().Failures; len(failed) > 0 {
		t.Errorf("%d new sessions failed during the rollout, the first with %v", len(failed), failed[0].Err)
	}
	a.finish()

	lost := s.pods("proxy")[0]
	s.unplug(lost)
	s.text(s.kubectl("delete", "pod", lost.Metadata.Name, "--now"))
	awaitLapse("lost")
	a = s.startApplication()
	s.text(s.kubectl("delete", "pod", s.primary())) // a hand-over waits for every proxy that the keepers know
	a.finishUndisturbed()
}
