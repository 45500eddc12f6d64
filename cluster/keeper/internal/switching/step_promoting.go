package switching

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// tellEvery is the log interval for a persistent failure.
const tellEvery = 10 * time.Second

// promoting promotes the new primary. The commit point has passed, so the step retries and never rolls back. Replicas
// start following concurrently, because the first write may need their acknowledgement.
//
// The proxies are pointed concurrently too, with the applied commit's stamp (R6), and keep holding. If they finish first,
// the outcome includes the next step.
func (d *driver) promoting(ctx context.Context, s *fsm.Switch) outcome {
	if d.followed == nil {
		follow := d.meta()
		d.early = d.firstFollowers(s)
		d.followed = d.begin(func() (int, error) { return d.repoint(ctx, s, d.early, follow, d.Waits.Role) })
	}
	d.pointProxies(ctx, s)
	body := api.PromoteDatasourceRequest{HostGroup: s.Group, Primary: candidate(s), Reign: d.reign(s)}
	if g := d.Env.Store.State().Group(s.Group); g != nil { // R17: unchanged since the commit
		body.ReplicaSet, body.ReplicaVersion = g.ReplicaSet(), g.RecordVersion
	}
	var told time.Time
	err := d.retry(ctx, d.Waits.Role, func(error) bool { return false }, func(ctx context.Context) error {
		promoted, err := d.orderAgent(ctx, s.ToAddress, api.PromoteDatasource, d.meta(), body)
		if err == nil && promoted.ReadOnly {
			err = api.Errorf(api.NotReady, "%s is still read-only", s.ToAddress)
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
	out := next(fsm.StateSwitching, s.ToAddress+" is writable")
	if faultpoint.Armed(point(fsm.StateSwitching, "before"), point(fsm.StateSwitching, "after")) {
		return out
	}
	select {
	case <-d.pointed.done:
		then := d.switched()
		out.then = &then
	default:
	}
	return out
}

func (d *driver) pointProxies(ctx context.Context, s *fsm.Switch) {
	if d.pointed != nil {
		return // promoting began it
	}
	meta := d.meta()
	body := api.SwitchProxyDatasourceRequest{HostGroup: s.Group, ToIndex: s.To, Primary: candidate(s)}
	d.pointed = d.begin(func() (int, error) {
		return d.everyProxy(ctx, s, d.Waits.Point, func(ctx context.Context, p *fsm.Proxy) error {
			return d.orderProxy(ctx, p, api.SwitchProxyDatasource, meta, body)
		})
	})
}

// switching points every proxy at the new primary while writes stay held. It skips a slow proxy, which would delay the
// others. recoverProxies or a heartbeat points that proxy later.
func (d *driver) switching(ctx context.Context, s *fsm.Switch) outcome {
	d.pointProxies(ctx, s) // does nothing unless an earlier leader promoted
	<-d.pointed.done
	return d.switched()
}

func (d *driver) switched() outcome {
	return next(fsm.StateRecovering, noteOf(fmt.Sprintf("%d proxies switched", d.pointed.n), d.pointed.err))
}

// recovering releases the held writes to the new primary.
func (d *driver) recovering(ctx context.Context, s *fsm.Switch) outcome {
	n, err := d.recoverProxies(ctx, s, s.To, candidate(s))
	return next(fsm.StateRepointing, noteOf(fmt.Sprintf("%d proxies write again", n), err))
}

// recoverProxies lets every proxy write to the primary. A proxy that missed an order is pointed first.
func (d *driver) recoverProxies(ctx context.Context, s *fsm.Switch, index int, primary api.Datasource) (int, error) {
	meta := d.meta()
	body := api.RecoverWritingProxyDatasourceRequest{HostGroup: s.Group, Index: index, Primary: primary}
	point := api.SwitchProxyDatasourceRequest{HostGroup: s.Group, ToIndex: index, Primary: primary}
	return d.everyProxy(ctx, s, d.Waits.Inform, func(ctx context.Context, p *fsm.Proxy) error {
		err := d.orderProxy(ctx, p, api.RecoverWritingProxyDatasource, meta, body)
		if code, _ := api.CodeOf(err); code != api.IdentityMismatch && code != api.NotReady {
			return err
		}
		if err := d.orderProxy(ctx, p, api.SwitchProxyDatasource, meta, point); err != nil {
			return err
		}
		return d.orderProxy(ctx, p, api.RecoverWritingProxyDatasource, meta, body)
	})
}

func noteOf(text string, err error) string {
	if err == nil {
		return text
	}
	return text + "; not yet: " + display.Line(err)
}
