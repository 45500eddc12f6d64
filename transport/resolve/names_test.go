package resolve

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type reply struct {
	after time.Duration
	ip    string // empty: an error
	gone  bool
}

// scene is a book that has learnt db, in simulated time.
type scene struct {
	*testing.T
	*book
	dns     atomic.Pointer[reply]
	queries atomic.Int64
}

const old, moved = "192.0.2.1", "192.0.2.2"

func simulate(t *testing.T, then reply, test func(*scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{T: t}
		s.book = &book{names: map[string]*entry{}, ask: func(ctx context.Context, host string) ([]netip.Addr, error) {
			r := s.dns.Load()
			s.queries.Add(1)
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(r.after):
			}
			if r.ip == "" {
				return nil, &net.DNSError{Name: host, IsNotFound: r.gone}
			}
			return []netip.Addr{netip.MustParseAddr(r.ip)}, nil
		}}
		defer time.Sleep(2 * queryLimit) // the bubble fails if a query is left
		s.dns.Store(&reply{ip: old})
		s.wants(true, old, 0)
		s.dns.Store(&then)
		test(s)
	})
}

func (s *scene) wants(proves bool, want string, after time.Duration) {
	s.Helper()
	began, got := time.Now(), "error"
	if a, err := s.lookup(s.Context(), "db", proves); err == nil {
		got = a.Addrs[0].String()
		if a.Failure != nil {
			got = "last " + got
		}
	}
	if got != want || time.Since(began) != after {
		s.Fatalf("%s after %v, want %s after %v", got, time.Since(began), want, after)
	}
}

func TestSilentDNSIsAwaitedOnce(t *testing.T) {
	simulate(t, reply{after: time.Hour}, func(s *scene) {
		s.wants(true, "last "+old, patience)
		s.wants(false, "last "+old, 0)
		if n := s.queries.Load(); n != 2 {
			s.Fatalf("%d queries, want the first and the one that hangs", n)
		}
		time.Sleep(queryLimit)
		s.wants(true, "last "+old, patienceAgain)
		s.dns.Store(&reply{ip: moved})
		time.Sleep(queryLimit)
		s.wants(true, moved, 0)
	})
}

func TestSlowDNSReportsAMove(t *testing.T) {
	simulate(t, reply{after: time.Second, ip: moved}, func(s *scene) {
		s.wants(true, "last "+old, patience)
		time.Sleep(time.Second)
		s.wants(true, moved, time.Second)
	})
	simulate(t, reply{after: time.Second, ip: moved}, func(s *scene) {
		time.Sleep(2 * inUse)
		s.wants(true, moved, time.Second)
	})
}

func TestLinksWithoutProofAreLimited(t *testing.T) {
	simulate(t, reply{}, func(s *scene) {
		s.wants(false, "last "+old, 0)
		time.Sleep(unprovedAge + 1)
		s.wants(false, "error", 0)
		s.wants(true, "last "+old, 0)
	})
	simulate(t, reply{gone: true}, func(s *scene) {
		s.wants(false, "error", 0)
		s.wants(true, "last "+old, 0)
	})
}

func TestFailingNamesAreReported(t *testing.T) {
	simulate(t, reply{}, func(s *scene) {
		reports := func(when string, pause time.Duration, want int) {
			time.Sleep(pause)
			s.failing()
			synctest.Wait()
			if got := s.failing(); len(got) != want {
				s.Fatalf("%s: %v, want %d", when, got, want)
			}
		}
		s.wants(true, "last "+old, 0)
		reports("at once", 0, 0)
		reports("later", reportAfter, 1)
		reports("out of use", inUse, 0)
		s.wants(true, "last "+old, 0)
		reports("in use again", 0, 1)
		s.dns.Store(&reply{ip: old})
		reports("repaired, and not dialled since", recheckEvery, 0)
	})
}

func TestTheIdlestNameIsForgotten(t *testing.T) {
	simulate(t, reply{ip: old}, func(s *scene) {
		for i := range maxNames {
			time.Sleep(time.Millisecond)
			if _, err := s.lookup(s.Context(), fmt.Sprint("n", i), false); err != nil {
				s.Fatal(err)
			}
			s.wants(true, old, 0)
		}
		if len(s.names) != maxNames || s.names["n0"] != nil {
			s.Fatalf("%d names, and the idlest is %v", len(s.names), s.names["n0"])
		}
	})
}
