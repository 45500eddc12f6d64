package switching

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/clip"
)

// maxReason bounds a proxy's own words in a switch's record, in bytes.
const maxReason = 400

// stopOrSever stops one proxy. A failover severs at once, because a transaction on a dead primary never ends.
//
// R46: a local proxy gets a switchover's drain like any other. Where another's failure would roll the switch back, a local
// proxy is stopped as in a failover. The fence still waits for its answer or the end of its lease (R13).
func (d *driver) stopOrSever(ctx context.Context, s *fsm.Switch, p *fsm.Proxy, wait, patience time.Duration) (fsm.Stopped, error) {
	how, undrained := d.stopProxy(ctx, s, p, wait, patience, failover(s))
	asksForTry := patience > 0 && stalled(undrained)
	if undrained == nil || !p.IsLocal() || failover(s) || asksForTry || ctx.Err() != nil {
		return how, undrained
	}
	why := clip.Head(display.Line(undrained), maxReason)
	d.Env.Log.Warn("a local proxy has not drained: aborting its work in flight", "switch", s.ID, "proxy", p.ID, "reason", why)
	d.Leases.EndDrain(p, s)
	how, err := d.stopProxy(ctx, s, p, 0, 0, true)
	if how.Note == "" {
		how.Note = "its work in flight was aborted: " + why
	}
	return how, err
}

// severingTime is what stopOrSever may add to the step.
func (d *driver) severingTime(s *fsm.Switch) time.Duration {
	if !slices.ContainsFunc(d.Env.Store.State().AllProxies(s.Cluster), (*fsm.Proxy).IsLocal) {
		return 0
	}
	return d.Times.Wait + d.Waits.Grace
}
