package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// tellEvery is the log interval for a persistent failure.
const tellEvery = 10 * time.Second

// promoting promotes the new primary. The commit point has passed, so the step retries and never rolls back. Replicas
// start following concurrently, because the first write may need their acknowledgement.
//
// The proxies are pointed concurrently too, with the applied commit's stamp (R6), and keep holding. If they finish in time,
// the outcome includes the next step.
func (d *driver) promoting(ctx context.Context, s *fsm.Switch) outcome {
	if d.followed == nil {
		follow := d.meta()
		d.early = d.firstFollowers(s)
		d.followed = d.begin(func() (int, error) { return d.repoint(ctx, s, d.early, follow, d.Waits.Role) })
	}
	d.pointProxies(ctx, s)
	body := api.PromoteDatasourceRequest{HostGroup: s.Group, Primary: candidate(s), Reign: d.reign(s), Site: d.site}
	if g := d.Env.Store.State().Group(s.Group); g != nil { // R17: unchanged since the commit
		body.ReplicaSet, body.ReplicaVersion = g.ReplicaSet(), g.RecordVersion
	}
	var told time.Time
	err := d.retry(ctx, d.Waits.Role, func(error) bool { return false }, func(ctx context.Context) error {
		promoted, err := d.orderAgent(ctx, s.ToAddress, api.PromoteDatasource, d.meta(), body)
		d.promoted = promoted.Commits
		if err == nil && !eligibility.Opened(d.site.Role, promoted) {
			err = api.Errorf(api.NotReady, "%s is not %s yet", s.ToAddress, d.openInWords())
		}
		if err != nil && time.Since(told) > tellEvery {
			told = time.Now()
			d.Env.Log.Warn("the new primary is not promoted yet, trying again", "switch", s.ID, "datasource", s.ToAddress, "error", err)
		}
		return err
	})
	if err != nil { // only the end of ctx gets here
		return outcome{}
	}
	d.Presence.Confirm(s.ToAddress, d.stamp.Epoch, d.stamp.Generation)
	out := next(fsm.StateSwitching, s.ToAddress+" is "+d.openInWords())
	if faultpoint.Armed(point(fsm.StateSwitching, "before"), point(fsm.StateSwitching, "after")) {
		return out
	}
	select {
	case <-d.pointed.done:
		then := d.switched()
		out.then = &then
	case <-time.After(d.Waits.Ahead):
	}
	return out
}
