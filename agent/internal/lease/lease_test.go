package lease

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	clock "github.com/zerokeeper/zero/transport/lease"
)

const own, other = "127.0.0.1:3301", "127.0.0.1:3303"

var first = api.Stamp{Generation: 1}

type noAlarms struct{}

func (noAlarms) SetWarning(finding.Kind, string) {}

// config has the page that a guard would read, and starts no guard.
func config(t *testing.T) Config {
	return Config{
		Dir: t.TempDir(), Boot: "boot", Promised: func() time.Duration { return 0 }, Hurry: func() {}, Alarms: noAlarms{}, Log: hclog.NewNullLogger(),
		Guard: func(*os.File) (*os.Process, error) { return nil, errors.New("no guard here") },
	}
}

func open(t *testing.T, cfg Config, m rolestate.Memory) *Lease {
	l, _ := Open(cfg, m)
	t.Cleanup(func() { ok(t, l.Close()) })
	return l
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// R14: the next process resumes only the lease of this boot, role, generation and server.
func TestResume(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Config, *rolestate.Memory)
		resumed bool
	}{
		"nothing changed":    {func(*Config, *rolestate.Memory) {}, true},
		"another boot":       {func(c *Config, _ *rolestate.Memory) { c.Boot = "another" }, false},
		"the role is lost":   {func(_ *Config, m *rolestate.Memory) { m.Role = rolestate.RoleNotPrimary }, false},
		"another generation": {func(_ *Config, m *rolestate.Memory) { m.Stamp.Generation++ }, false},
		"another server":     {func(_ *Config, m *rolestate.Memory) { m.ServerID = "8" }, false},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			cfg, m := config(t), rolestate.Memory{Address: own, Role: rolestate.RolePrimary, Stamp: first, ServerID: "7"}
			cfg.Guard = nil
			grant := api.Grant{Stamp: first, Open: true, Primary: api.Datasource{Address: own}}
			answer := api.HeartbeatAnswer{LeaseMS: clock.Longest.Milliseconds(), Grants: []api.Grant{grant}}
			open(t, cfg, m).Renew(clock.Now(), answer, Holder{Memory: m, Identity: "7", PID: 42})
			c.change(&cfg, &m)
			next, pid := Open(cfg, m)
			if err := next.Holds(); (err == nil) != c.resumed || (pid == 42) != c.resumed {
				t.Errorf("the server's process is %d, and the lease: %v", pid, err)
			}
		})
	}
}

// The sync of a promise holds the promises' lock, and must not delay the fence or a failsafe round.
func TestPromiseIsReadOutsideTheLock(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var l *Lease
		cfg := config(t)
		cfg.Promised = func() time.Duration {
			if !l.mu.TryLock() {
				t.Fatal("the lease is locked")
			}
			l.mu.Unlock()
			return 0
		}
		l = open(t, cfg, rolestate.Memory{})
		l.Grant(clock.Now(), clock.For(clock.Longest), first)
		ok(t, l.Holds())
		ok(t, l.Await(t.Context()))
	})
}
