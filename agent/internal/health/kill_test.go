package health

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// crashed is a server that has died, and may have a new process.
type crashed struct {
	Database
	attach, kill error
}

func (crashed) Address() string { return own }
func (c crashed) Attach(context.Context, string) (mysql.Process, error) {
	return mysql.Process{}, c.attach
}
func (c crashed) Kill(context.Context, string) error { return c.kill }

func TestKillInRecoveryLogsOnlyWhatHappened(t *testing.T) {
	for name, test := range map[string]struct {
		db   crashed
		want string // in the log; empty: no line
	}{
		"in crash recovery":           {crashed{}, "killed"},
		"gone, and not started again": {crashed{attach: mysql.ErrNoProcess}, ""},
		"never seen":                  {crashed{attach: mysql.ErrNoProcess, kill: mysql.ErrNoProcess}, ""},
		"another user's process":      {crashed{attach: mysql.ErrCannotKill, kill: mysql.ErrCannotKill}, "may have to be rebuilt"},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			quiet := hclog.NewNullLogger()
			store, err := rolestate.Open(t.TempDir(), own, "", quiet)
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			var out strings.Builder
			s := New(Config{Database: test.db, Memory: store, Alarms: NewAlarms(own, quiet), Now: time.Now, Log: hclog.New(&hclog.LoggerOptions{Output: &out})})
			s.dead = true
			s.KillInRecovery()
			if got := out.String(); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
				t.Errorf("logged %q, want %q", got, test.want)
			}
		})
	}
}
