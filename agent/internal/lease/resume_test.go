package lease

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// slow is a server that needs this time to become read-only.
type slow time.Duration

func (s slow) SetReadOnly(ctx context.Context) error {
	wait.Sleep(ctx, time.Duration(s))
	return ctx.Err()
}

// restarted returns the Fencer of a primary's next agent, which opens its lease after away.
func restarted(t *testing.T, clean bool, away time.Duration, db Database) (*Fencer, *hung) {
	cfg, m := config(t), rolestate.Memory{Address: own, Primary: own, Role: rolestate.RolePrimary, Stamp: first, ServerID: "7"}
	grant := api.Grant{Stamp: first, Open: true, Primary: api.Datasource{Address: own}}
	unguarded := cfg
	unguarded.Guard = nil
	before := open(t, unguarded, m)
	before.Renew(clock.Now(), api.HeartbeatAnswer{LeaseMS: clock.Default.Milliseconds(), Grants: []api.Grant{grant}}, Holder{Memory: m, Identity: "7"})
	if clean {
		ok(t, before.Close())
	}
	time.Sleep(away)
	server := new(hung)
	return &Fencer{Lease: open(t, cfg, m), Database: db, Server: server, EndBackups: func() {}, Log: cfg.Log}, server
}

func runFor(t *testing.T, f *Fencer, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	f.Run(ctx)
}

func TestCleanRestartKillsNoSlowServer(t *testing.T) {
	for _, startsUp := range []time.Duration{0, 400 * time.Millisecond} {
		for away := time.Second; away < clock.Default+fullGrace; away += 60 * time.Millisecond {
			simnet.Bubble(t, func(t *testing.T) {
				f, server := restarted(t, true, away, slow(fullGrace-fenceRetry))
				time.Sleep(startsUp)
				runFor(t, f, 0)
				if fence, kill := f.Lease.post.Armed(); fence != 0 && clock.Until(kill) < fullGrace {
					t.Errorf("away for %v and %v: the guard kills in %v", away, startsUp, clock.Until(kill))
				}
				runFor(t, f, time.Minute)
				if server.kills != 0 || f.Lease.loose {
					t.Errorf("away for %v and %v: %d kills, still writable: %v", away, startsUp, server.kills, f.Lease.loose)
				}
			})
		}
	}
}

// R15: a resumed lease keeps its deadlines, and so does the lease of an agent that has crashed.
func TestRestartedAgentKillsAHungServer(t *testing.T) {
	const early, late = time.Second, 1700 * time.Millisecond
	for name, c := range map[string]struct {
		clean    bool
		away, by time.Duration
		guarded  bool
	}{
		"resumed":                 {true, early, clock.Default, true},
		"late after a crash":      {false, late, clock.Default, true},
		"late after a clean stop": {true, late, late + startGrace + fenceRetry, false},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			f, server := restarted(t, c.clean, c.away, slow(time.Hour))
			runFor(t, f, 0)
			if fence, _ := f.Lease.post.Armed(); (fence != 0) != c.guarded {
				t.Errorf("the guard fences at %v, want a deadline: %v", fence, c.guarded)
			}
			runFor(t, f, c.by-c.away)
			if server.kills != 1 {
				t.Errorf("%d kills within %v of the last heartbeat, want 1", server.kills, c.by)
			}
		})
	}
}
