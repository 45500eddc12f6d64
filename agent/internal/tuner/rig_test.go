package tuner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/optionfiles"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// rig is a Tuner with a real server, and with the agent's privileges.
type rig struct {
	*testkit.Server
	t       *testing.T
	tuner   *Tuner
	path    string
	started int64
	fatal   string // the server does not start while its option file has this text
}

func newRig(t *testing.T, programs testkit.Programs) *rig {
	dir := t.TempDir()
	programs.Options = slices.DeleteFunc(slices.Clone(programs.Options), func(o string) bool {
		return strings.Contains(o, "buffer-pool-size") || strings.Contains(o, "io-capacity")
	})
	r := &rig{t: t, path: filepath.Join(dir, tuning.FileName), started: time.Now().Unix(), fatal: "777"}
	ownExpiry := "[mariadb]\nexpire_logs_days = 10\n[mysqld]\n" // as in Debian's file
	r.Server = testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Settings: func(uint32, string, uint16) (string, error) {
		return "[mysqld]\nmax_connections = 200\ninnodb_buffer_pool_size = 32M\n" + ownExpiry +
			"default_time_zone = '+01:00'\ninnodb_lock_wait_timeout = 40\n!includedir " + dir + "\n", nil
	}})
	statements, err := mysql.InitStatements(mysql.InitParams{
		Flavor: mysql.Flavor(r.Flavor()), AgentUser: "agent", AgentPassword: "secret", ReplicationUser: "repl", ReplicationPassword: "second",
		ProbeUser: "probe", ProbePassword: "third", ManageEvents: true, Strict: true,
	})
	r.must(err)
	r.must(r.Exec(t.Context(), statements...))
	db, err := mysql.New(mysql.Config{Address: r.Addr(), Socket: r.Socket(), User: "agent", Password: func() (string, error) { return "secret", nil }})
	r.must(err)
	t.Cleanup(func() { db.Close() })
	r.tuner = New(Config{
		Dir: t.TempDir(), Database: mysql.Tuning{Server: db, DBA: mysql.DBA{User: "root", Password: func() (string, error) { return "", nil }}},
		Server: r, Program: new(optionfiles.Program), RoleLock: new(rolelock.Lock), Restart: r.restart, Watch: true, Log: hclog.NewNullLogger(),
		Switching: func() bool { return false }, Changed: func(context.Context) error { return nil }, Hurry: func() {},
	})
	return r
}

func (r *rig) BeginRestart() bool { return true }
func (r *rig) EndRestart()        {}

func (r *rig) Status() health.Status {
	return health.Status{PID: r.PID(), State: mysql.State{Reachable: r.Running(), Flavor: mysql.Flavor(r.Flavor()), Started: r.started}}
}

func (r *rig) restart(ctx context.Context, _ string) error {
	r.Kill()
	if strings.Contains(r.file(), r.fatal) {
		return errors.New("the server has exited")
	}
	r.started = max(r.started+1, time.Now().Unix())
	return r.Start(ctx)
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) file() string {
	text, err := os.ReadFile(r.path)
	r.must(err)
	return string(text)
}

func (r *rig) look() *api.SettingsReport {
	r.t.Helper()
	r.must(r.tuner.round(r.t.Context(), r.Status()))
	return r.tuner.Report()
}

func (r *rig) order(pairs string, held ...string) *api.SettingsReport {
	r.t.Helper()
	order := api.SettingsOrder{ID: pairs + strings.Join(held, ""), Values: values{}, Held: held}
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		order.Values[name] = value
	}
	r.must(r.tuner.Follow(r.t.Context(), order))
	return r.look()
}

func (r *rig) is(what string, got values, want string) {
	r.t.Helper()
	if got := strings.Join(tuning.Pairs(got), " "); got != want {
		r.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func (r *rig) runs(variables, want string) {
	r.t.Helper()
	got, err := r.Value(r.t.Context(), "SELECT CONCAT_WS(' ', @@global."+strings.ReplaceAll(variables, " ", ", @@global.")+")")
	if err != nil || got != want {
		r.t.Errorf("%s: got %q, %v, want %q", variables, got, err, want)
	}
}

// calm wants a report that makes no finding.
func (r *rig) calm(report *api.SettingsReport) {
	r.t.Helper()
	if !report.Done || len(report.Pending)+len(report.Refused)+len(report.Failed)+len(report.Changed) > 0 {
		r.t.Errorf("done %v, pending %v, refused %v, failed %v, changed %v", report.Done, report.Pending, report.Refused, report.Failed, report.Changed)
	}
}
