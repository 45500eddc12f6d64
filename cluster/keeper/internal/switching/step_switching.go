package switching

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// switching points every proxy at the new primary while writes stay held. It skips a slow proxy, which would delay the
// others. recoverProxies or a heartbeat points that proxy later.
func (d *driver) switching(ctx context.Context, s *fsm.Switch) outcome {
	d.pointProxies(ctx, s) // does nothing unless an earlier leader promoted
	<-d.pointed.done
	return d.switched()
}

// pointProxies starts to point every proxy at the new primary, once.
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

func (d *driver) switched() outcome {
	return next(fsm.StateRecovering, noteOf(fmt.Sprintf("%d proxies switched", d.pointed.n), d.pointed.err))
}
