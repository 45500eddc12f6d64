package health

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestBacklogAsksOnlyAServerThatIsBehind(t *testing.T) {
	replica := func(r mysql.Replication) Status { return Status{State: mysql.State{Reachable: true, Replication: &r}} }
	lags := replica(mysql.Replication{SecondsBehind: 40})
	blocked := Status{Trouble: context.DeadlineExceeded}
	alter, full := api.Backlog{Cause: "ALTER"}, api.Backlog{Cause: "full", WaitsForSpace: true}
	steps := []struct {
		name   string
		status Status
		seen   *api.Backlog // nil: a look is wrong
		want   api.Backlog
	}{
		{name: "a primary", status: Status{State: mysql.State{Reachable: true}}},
		{name: "no lag", status: replica(mysql.Replication{SecondsBehind: 1})},
		{name: "a chosen delay", status: replica(mysql.Replication{SecondsBehind: 60, SQLDelay: 60})},
		{"lag", lags, &alter, alter},
		{"between two events", lags, &api.Backlog{}, alter},
		{"the applier has no space", lags, &full, full},
		{name: "space again", status: lags, seen: &api.Backlog{}},
		{"MySQL's receiver has no space", replica(mysql.Replication{WaitsForSpace: true}), &full, full},
		{"MariaDB's receiver has no space", blocked, &full, full},
		{name: "caught up", status: replica(mysql.Replication{})},
	}
	simnet.Bubble(t, func(t *testing.T) {
		var b Backlog
		alarms, began := NewAlarms("db:3306", hclog.NewNullLogger()), time.Now()
		current := func() int { return int(time.Since(began)/backlogLook) - 1 }
		look := func(context.Context) (api.Backlog, error) {
			step := steps[current()]
			if step.seen == nil {
				t.Errorf("%s: the server was asked", step.name)
				return api.Backlog{}, nil
			}
			return *step.seen, nil
		}
		var watching sync.WaitGroup
		t.Cleanup(watching.Wait)
		watching.Go(func() { b.Watch(t.Context(), func() Status { return steps[current()].status }, look, alarms) })
		wait.Sleep(t.Context(), backlogLook/2)
		for _, step := range steps {
			wait.Sleep(t.Context(), backlogLook)
			alarm := alarms.warning(finding.ServerDisk)
			if got := b.Report(); got != step.want || (alarm != "") != got.WaitsForSpace {
				t.Errorf("%s: %+v with the alarm %q, want %+v", step.name, got, alarm, step.want)
			}
		}
	})
}

func TestPaceGivesTheTimeToApply(t *testing.T) {
	for _, c := range []struct{ after, lag, want time.Duration }{
		{20, 60, 60}, {20, 40, 20}, {20, 70, 140},
		{20, 79, 0}, {5, 60, 0}, {90, 60, 0}, {20, 0, 0},
	} {
		var p pace
		began := time.Unix(1000, 0)
		p.needs(began, time.Minute)
		if got := p.needs(began.Add(c.after*time.Second), c.lag*time.Second); got.Round(time.Second) != c.want*time.Second {
			t.Errorf("from 60 s to %d s within %d s: %v, want %d s", c.lag, c.after, got, c.want)
		}
	}
}
