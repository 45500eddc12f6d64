package sites

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestDisturbedMoves(t *testing.T)      { disturbedMoves(t, "") }
func TestMySQLDisturbedMoves(t *testing.T) { disturbedMoves(t, api.FlavorMySQL) }

// disturbedMoves (R48): each process dies, and the link is cut, while no site writes. Repeating the command ends the move.
func disturbedMoves(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := paired(t, flavor, 3), t.Context()
	c := write(t, 20, s.a.db, s.b.db)
	restart := func(d *fleet.Daemon) {
		succeeds(t, d.Kill())
		succeeds(t, d.Start(ctx))
	}
	faults := []struct {
		name string
		do   func(x *site, primary int)
	}{
		{"leader", func(x *site, _ int) {
			leader, err := x.fleet.Leader(ctx)
			succeeds(t, err)
			restart(leader.Daemon)
		}},
		{"agent", func(x *site, primary int) { restart(x.Agents[primary].Daemon) }},
		{"proxy", func(x *site, _ int) { restart(x.Proxies[0].Daemon) }},
		{"link", func(x *site, _ int) {
			s.link(fault.Rule{Cut: true})
			x.await("misses the other site", func(s api.Site) bool { return time.Since(s.Contact) > 4*time.Second })
			s.link(farLink)
		}},
		{"primary", func(x *site, primary int) {
			succeeds(t, x.Servers[primary].Kill())
			_, err := x.Rejoin(ctx)
			succeeds(t, err)
		}},
	}
	from, to := s.a, s.b
	for i := range 2 * len(faults) {
		f, victim := faults[i/2], []*site{from, to}[i%2]
		succeeds(t, from.Healthy(ctx))
		succeeds(t, to.Healthy(ctx))
		t.Logf("the %s of %s fails in a move to %s", f.name, victim.name, to.name)
		primary := victim.primary()
		to.promoteWhile(func() {
			from.awaitFence()
			f.do(victim, primary)
		})
		to.insistOnPromotion()
		c.awaitWrites(20)
		from.awaitFollowing()
		from, to = to, from
	}
	c.agreeWith(s.a, s.b)
}

// promoteWhile begins a move, which may fail.
func (x *site) promoteWhile(meanwhile func()) {
	var moving sync.WaitGroup
	defer moving.Wait()
	moving.Go(func() {
		if _, _, err := x.try(command("promote")...); err != nil {
			x.t.Error(err)
		}
	})
	meanwhile()
}

func (x *site) awaitFence() {
	primary := x.Servers[x.primary()]
	ctx, cancel := context.WithTimeout(x.t.Context(), time.Minute)
	defer cancel()
	succeeds(x.t, testkit.Poll(ctx, 2*time.Millisecond, func(ctx context.Context) error {
		if readOnly, err := primary.Value(ctx, "SELECT @@read_only + 0"); readOnly != "1" {
			return fmt.Errorf("read_only is %q, %v", readOnly, err)
		}
		return nil
	}))
}

func (x *site) insistOnPromotion() {
	ctx, cancel := context.WithTimeout(x.t.Context(), time.Minute)
	defer cancel()
	succeeds(x.t, testkit.Poll(ctx, 2*time.Second, func(context.Context) error {
		if _, code, err := x.try(command("promote")...); err != nil || code != 0 {
			return fmt.Errorf("exit %d, %v", code, err)
		}
		return nil
	}))
}
