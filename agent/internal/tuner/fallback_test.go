package tuner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// down is a server without a process.
type down struct{}

func (down) Status() health.Status { return health.Status{} }
func (down) DataDir() string       { return "" }
func (down) BeginRestart() bool    { return true }
func (down) EndRestart()           {}

func TestOnlyFailedStartsCostSettings(t *testing.T) {
	const all, applied = "back_log=7 max_connections=500", "max_connections=500"
	twice := func(exit string) string { return "ask; process; " + exit + "; ask; process; " + exit + "; ask" }
	failed := errors.New("exit status 1")
	for name, c := range map[string]struct {
		events   string  // any other than those below is a recorded exit
		commands []error // the outcomes of all the agent's own starts
		want     string
	}{
		"a slow start":                   {"ask; wait", nil, all},
		"a slow start after a crash":     {"SIGSEGV; ask; wait", nil, all},
		"a program before the server":    {"ask; process; wait", nil, all},
		"repeated questions":             {"ask; ask; ask; ask; wait", nil, all},
		"an operator's restarts":         {"supervised; ask; process; ask; process; ask; wait", nil, all},
		"timeouts":                       {twice("exit code 0, after systemd's timeout") + "; wait", nil, all},
		"kills":                          {twice("SIGKILL") + "; wait", nil, all},
		"a failure that passes":          {"ask; exit code 1; wait", []error{nil}, all},
		"a slow start after a failure":   {"ask; exit code 1; ask; wait", nil, all},
		"a command that returns early":   {"restart; wait; restart", []error{child.ErrNoProcessYet, child.ErrNoProcessYet}, all},
		"a unit that does not restart":   {"ask; exit code 1; wait", []error{failed, nil}, applied},
		"a parent that restarts":         {"supervised; " + twice("SIGABRT, core dumped"), nil, applied},
		"too little memory":              {"supervised; " + twice("SIGKILL, out of memory"), nil, applied},
		"a site's own supervisor":        {"ask; process; ask; process; ask", nil, applied},
		"a site's own command":           {"restart", []error{failed, failed, nil}, applied},
		"a value that only a start uses": {"restart", []error{failed, failed, failed, nil}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, dir, started := t.Context(), crashes.Dir(t.TempDir()), 0
			r := &rig{t: t, path: filepath.Join(string(dir), tuning.FileName)}
			tuner := New(Config{Dir: string(dir), Server: down{}, Log: hclog.NewNullLogger(), Restart: func(context.Context, string) error {
				started++
				if started > len(c.commands) {
					t.Fatal("the agent has interrupted a start")
				}
				return c.commands[started-1]
			}})
			m := tuner.memory
			m.Order = &api.SettingsOrder{Values: values{"back_log": "7", "max_connections": "500"}}
			m.Path, m.Applied = r.path, values{"max_connections": "500"}
			r.must(m.writeOptions(m.values()))
			for event := range strings.SplitSeq(c.events, "; ") {
				switch event {
				case "supervised":
					r.must(errors.Join(os.MkdirAll(filepath.Dir(dir.Output()), 0o700), os.WriteFile(dir.Output(), nil, 0o600)))
				case "ask":
					tuner.Starting(ctx)
				case "process":
					tuner.starts.sawProcess()
				case "restart":
					t.Log(tuner.Restart(ctx, ""))
				case "wait":
					for range time.Minute / lookEvery {
						tuner.watchStart(ctx, health.Status{})
					}
				default:
					r.must(dir.Record(ctx, "", event))
				}
			}
			r.is("the option file", tuning.ParseFile([]byte(r.file())), c.want)
			if started != len(c.commands) {
				t.Errorf("the agent has made %d starts, want %d", started, len(c.commands))
			}
		})
	}
}
