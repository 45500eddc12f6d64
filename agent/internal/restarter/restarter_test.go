package restarter

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/tasks"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// host is a replica whose restart takes a minute.
type host struct {
	health.Database
	refusal error // of the suspension
	did     []string
}

func (*host) Address() string     { return "db1:3306" }
func (*host) CheckReplica() error { return nil }
func (*host) Cancel(error) bool   { return false }
func (*host) State(context.Context) (mysql.State, error) {
	return mysql.State{Reachable: true, ReadOnly: true}, nil
}

func (h *host) SuspendForRestart(context.Context) (func(), error) {
	h.did = append(h.did, "suspend")
	return func() { h.did = append(h.did, "resume") }, h.refusal
}

func (*host) SuspendHeldPrimary(context.Context) (func(), error) { return nil, api.ErrNotReady }

func (h *host) restart(ctx context.Context, _ string) error {
	h.did = append(h.did, "restart")
	wait.Sleep(ctx, time.Minute)
	return ctx.Err()
}

// live is one agent process, which gets the orders at its start and ends after d. It checks the steps and the last report.
func (h *host) live(t *testing.T, dir string, d time.Duration, orders []string, want string) {
	t.Helper()
	log, reports := hclog.NewNullLogger(), new(tasks.Reports)
	store, err := rolestate.Open(dir, h.Address(), "", log)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	server := health.New(health.Config{Database: h, Memory: store, Alarms: health.NewAlarms(h.Address(), log), Log: log, Now: time.Now, Timeout: time.Second})
	r := New(Config{Dir: dir, Restart: h.restart, Server: server, Suspender: h, Backups: h, Reports: reports, Hurry: func() {}, Log: log})
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	h.did = nil
	for _, id := range orders {
		if err := r.Accept(ctx, api.RestartDatasourceRequest{ID: id}); err != nil {
			h.did = append(h.did, "refuse "+id)
		}
	}
	r.Run(ctx)
	list, release := reports.Hold()
	defer release()
	for _, report := range list {
		h.did = append(h.did, report.ID+" "+report.State)
	}
	if got := strings.Join(h.did, ", "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOneRestartAtATime(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		new(host).live(t, t.TempDir(), time.Hour, []string{"a", "a", "b"}, "refuse b, suspend, restart, resume, a done")
	})
}

func TestNextProcessFinishesARestartOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		h, dir := new(host), t.TempDir()
		h.live(t, dir, time.Second, []string{"a"}, "suspend, restart, resume, a running")
		h.live(t, dir, time.Hour, nil, "suspend, restart, resume, a done")
		h.live(t, dir, time.Hour, nil, "")
	})
}

func TestServerThatAFailoverNeedsIsNotRestarted(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		h := &host{refusal: api.ErrNotReady}
		h.live(t, t.TempDir(), time.Hour, []string{"a"}, "suspend, a failed")
	})
}
