package shutdown

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// scripted is a server whose fence takes effect at once, or never.
type scripted struct {
	state  mysql.State
	stuck  bool
	killed bool
	swept  bool // its idle sessions were ended
}

func (s *scripted) EndIdleSessions(context.Context) error { s.swept = true; return nil }

func (s *scripted) State(context.Context) (mysql.State, error) { return s.state, nil }
func (s *scripted) Flavor() mysql.Flavor                       { return s.state.Flavor }
func (s *scripted) Kill(context.Context, string) error         { s.killed = true; return nil }

func (s *scripted) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{PID: 7}, nil
}

func (s *scripted) SetReadOnly(ctx context.Context) error {
	if s.stuck {
		<-ctx.Done()
		return ctx.Err()
	}
	s.state.ReadOnly = true
	return nil
}

func TestPrepare(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		primary := mysql.State{Flavor: mysql.MySQL, SemiSync: mysql.SemiSync{SourceEnabled: true, SourceActive: true}}
		for _, c := range []struct {
			name                      string
			server                    scripted
			fenced, killed, announced bool
		}{
			{"a primary", scripted{state: primary}, true, false, true},
			{"a primary that cannot be fenced", scripted{state: primary, stuck: true}, false, true, true},
			{"the same without semi-sync", scripted{state: mysql.State{Flavor: mysql.MySQL}, stuck: true}, false, false, true},
			{"a replica", scripted{state: mysql.State{Flavor: mysql.MySQL, ReadOnly: true}}, true, false, false},
			{"MariaDB", scripted{state: mysql.State{Flavor: mysql.MariaDB}}, false, false, false},
		} {
			dir := t.TempDir()
			err := Prepare(t.Context(), &c.server, dir, time.Millisecond, hclog.NewNullLogger())
			announced := errors.Is(Announced(dir, 7), ErrAnnounced)
			if err != nil || c.server.state.ReadOnly != c.fenced || c.server.killed != c.killed || announced != c.announced {
				t.Errorf("%s: %+v, announced %t, %v", c.name, c.server, announced, err)
			}
			if want := c.fenced && c.announced; c.server.swept != want {
				t.Errorf("%s: want only a fenced primary's idle sessions ended: %+v", c.name, c.server)
			}
			records := crashes.Dir(dir)
			recorded := records.Record(t.Context(), "", "SIGKILL")
			shown, unread := records.Show(t.Context())
			if err := errors.Join(recorded, unread); err != nil || (shown.Crashes[0].Exit != "SIGKILL") != c.killed {
				t.Errorf("%s: the server's end is %+v: %v", c.name, shown.Crashes, err)
			}
			if err := Announced(dir, 8); err != nil {
				t.Errorf("%s: the next process stays closed: %v", c.name, err)
			}
		}
	})
}
