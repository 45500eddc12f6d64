package monitor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// route is Zabbix's command type and place of execution.
type route struct{ commandType, executeOn int }

var routes = map[string]route{"agent": {0, 0}, "proxy": {0, 2}, "ssh": {2, 2}, "telnet": {3, 2}}

const authByKey = 1

func (f *Feature) runTask(ctx context.Context, c *rpc.Request[api.MonitorTaskRequest]) (api.Written, error) {
	r := &c.Body
	if err := r.Normalize(); err != nil {
		return api.Written{}, err
	}
	if err := inUse(ctx, f.env); err != nil {
		return api.Written{}, err
	}
	runs := r.Command != "" || fsm.RunsCommand(r.Key)
	if err := f.permits(runs, r.PasswordSecret+r.PrivateKeySecret != ""); err != nil {
		return api.Written{}, err
	}
	task := fsm.MonitorTask{Host: r.Host, Key: r.Key, TTLS: r.TTLS, By: c.Caller.ID, From: fmt.Sprint(c.Caller.Remote), Command: fsm.RemoteCommand{
		Text: r.Command, Type: routes[r.Via].commandType, ExecuteOn: routes[r.Via].executeOn, Port: r.Port, Username: r.Username,
		PasswordSecret: r.PasswordSecret, PublicKeySecret: r.PublicKeySecret, PrivateKeySecret: r.PrivateKeySecret,
	}}
	if r.PrivateKeySecret != "" {
		task.Command.AuthType = authByKey
	}
	result, err := f.env.Propose(ctx, c.Raw, &fsm.StartMonitorTask{Task: task})
	if err == nil && runs {
		f.audit(c.Caller, "a remote command was requested", "task", string(result.Data), "host", r.Host)
	}
	return api.Written{Index: result.Index, ID: string(result.Data)}, err
}

func viewTask(k *fsm.MonitorTask) api.MonitorTask {
	c := k.Command
	view := api.MonitorTask{
		ID: k.ID, Proxy: k.Proxy, By: k.By, From: k.From, Created: timeOf(k.Created), State: k.State, Output: k.Output, Updated: timeOf(max(k.Updated, k.Created)),
		MonitorTaskRequest: api.MonitorTaskRequest{
			Host: k.Host, Key: k.Key, Command: c.Text, TTLS: k.TTLS, Port: c.Port, Username: c.Username,
			PasswordSecret: c.PasswordSecret, PublicKeySecret: c.PublicKeySecret, PrivateKeySecret: c.PrivateKeySecret,
		},
	}
	for via, r := range routes {
		if c.Text != "" && r == (route{c.Type, c.ExecuteOn}) {
			view.Via = via
		}
	}
	return view
}

// expire proposes ExpireMonitor whenever something is overdue. It scans the large tables once an hour.
func (f *Feature) expire(ctx context.Context, term uint64) {
	var scanned time.Time
	f.repeat(ctx, time.Second, "overdue monitoring tasks were not ended", func(ctx context.Context) error {
		state, now := f.env.Store.State(), f.env.Now().UnixNano()
		due := overdue(state.MonitorTasks(), now)
		if !due && time.Since(scanned) >= time.Hour {
			due, scanned = overdue(state.Registrations(), now) || overdue(state.Discoveries(), now), time.Now()
		}
		if !due {
			return nil
		}
		_, err := feature.Refused(f.env.Store.ProposeInTerm(ctx, term, fsm.Header{Time: now}, &fsm.ExpireMonitor{}))
		return err
	})
}

func overdue[T interface{ Overdue(int64) bool }](rows []T, now int64) bool {
	return slices.ContainsFunc(rows, func(row T) bool { return row.Overdue(now) })
}
