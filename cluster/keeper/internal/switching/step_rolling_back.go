package switching

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// rollingBack reopens the old primary and points the proxies back. If the primary may be fenced, the group stays held
// until it is writable, at most for Waits.Restore.
func (d *driver) rollingBack(ctx context.Context, s *fsm.Switch) outcome {
	wait := d.Waits.Point
	fenced := went(s, fsm.StateFencing)
	if fenced {
		wait = d.Waits.Restore
	}
	dead := s.Fenced == api.FencedDead && api.Code(s.Code) != api.PrimaryAlive
	if dead || s.ChangesRole() && d.silent(s.FromAddress) != nil || failover(s) && !d.Connections.HasAgent(s.FromAddress) {
		wait = d.Waits.Point // the old primary is gone
	}
	var resumed sync.WaitGroup
	defer resumed.Wait()
	if went(s, fsm.StateCatchingUp) && !s.ChangesRole() && (s.Position.GTIDPos == "" || len(s.Replicas) > 0) {
		resumed.Go(func() { d.resumeReceiving(ctx, s, wait) })
	} else {
		d.unpark(ctx, s)
	}
	restored := make(chan error, 1)
	meta := d.meta()
	d.work.Go(func() { restored <- d.restore(ctx, s, wait) })
	n, errBack := d.everyProxy(ctx, s, d.Waits.Point, func(ctx context.Context, p *fsm.Proxy) error {
		return d.orderProxy(ctx, p, api.RollbackProxyDatasource, meta, api.RollbackProxyDatasourceRequest{HostGroup: s.Group})
	})
	note := noteOf(fmt.Sprintf("%d proxies point at %s again", n, s.FromAddress), errBack)
	switch err := <-restored; {
	case err == nil:
		d.Presence.Confirm(s.FromAddress, d.stamp.Epoch, d.stamp.Generation)
		note += "; it is " + d.openInWords()
	case !fenced:
		note += "; it was not fenced, its agent did not confirm: " + display.Line(err)
	default:
		note += "; it is not " + d.openInWords() + " yet, its agent goes on: " + display.Line(err)
		if ctx.Err() == nil {
			d.Env.Log.Error("the old primary is not writable after a rollback: see to its agent", "switch", s.ID, "datasource", s.FromAddress, "error", err)
		}
	}
	return next(fsm.StateRolledBack, note)
}

// restore asks the agent to reopen the old primary, and retries until wait ends.
func (d *driver) restore(ctx context.Context, s *fsm.Switch, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	meta := d.meta()
	return d.retry(ctx, d.Waits.Role, cannotRestore, func(ctx context.Context) error {
		state, err := d.orderAgent(ctx, s.FromAddress, api.RestoreDatasource, meta, api.RestoreDatasourceRequest{HostGroup: s.Group, Primary: source(s)})
		if err == nil && !eligibility.Opened(d.site.Role, state) {
			err = api.Errorf(api.NotReady, "it is still fenced")
		}
		return err
	})
}

// cannotRestore reports whether retrying the restore is useless. If a dead server returns, its agent's grant reopens it.
func cannotRestore(err error) bool {
	code, _ := api.CodeOf(err)
	return stale(err) || code == api.ServerDead || code == api.MayLoseWrites
}

// resumeReceiving lets the replicas receive from the old primary again, after a failover
// that was rolled back.
func (d *driver) resumeReceiving(ctx context.Context, s *fsm.Switch, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	meta := d.meta()
	var all sync.WaitGroup
	for _, address := range d.survey.recorded(s) {
		all.Go(func() { d.resume(ctx, s, address, meta) })
	}
	all.Wait()
}

// resume orders one replica to receive from the old primary again, until ctx ends.
func (d *driver) resume(ctx context.Context, s *fsm.Switch, address string, meta wire.Meta) {
	err := d.retry(ctx, d.Waits.Role, fleet.Refused, func(ctx context.Context) error {
		_, err := d.orderAgent(ctx, address, api.ResumeDatasource, meta, api.ResumeDatasourceRequest{HostGroup: s.Group, Primary: source(s)})
		return err
	})
	if err != nil {
		d.Env.Log.Warn("a replica was not told to receive again; its heartbeat tells it whom to follow",
			"switch", s.ID, "datasource", address, "error", err)
	}
}
