package switching

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// groupMaintenance puts a host group into maintenance, or takes it out.
func (sw *Switches) groupMaintenance(ctx context.Context, c *rpc.Request[api.GroupMaintenanceRequest]) (rpc.None, error) {
	if err := sw.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	if c.Body.ForMS < 0 || c.Body.ForMS > (366*24*time.Hour).Milliseconds() {
		return rpc.None{}, api.Errorf(api.BadRequest, "forMs %d: want up to a year", c.Body.ForMS)
	}
	_, err := sw.Env.Propose(ctx, c.Raw, &fsm.SetMaintenance{
		Group: c.Body.HostGroup, On: c.Body.On, By: c.Caller.ID, Reason: c.Body.Reason, For: c.Body.ForMS * int64(time.Millisecond),
	})
	if err == nil {
		sw.Env.Log.Info("maintenance", "group", c.Body.HostGroup, "on", c.Body.On, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// brakeSet puts the brake on, or takes it off.
func (sw *Switches) brakeSet(ctx context.Context, c *rpc.Request[api.BrakeRequest]) (rpc.None, error) {
	if err := sw.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := sw.Env.Propose(ctx, c.Raw, &fsm.SetBrake{On: c.Body.On, By: c.Caller.ID, Reason: c.Body.Reason})
	if err == nil {
		sw.Env.Log.Warn("brake", "on", c.Body.On, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}

// ack records who acknowledged a switch.
func (sw *Switches) ack(ctx context.Context, c *rpc.Request[api.SwitchRef]) (rpc.None, error) {
	if err := sw.Env.Leads(); err != nil {
		return rpc.None{}, err
	}
	_, err := sw.Env.Propose(ctx, c.Raw, &fsm.AckSwitch{ID: c.Body.ID, By: c.Caller.ID, Reason: c.Body.Reason})
	if err == nil {
		sw.Env.Log.Info("switch acknowledged", "switch", c.Body.ID, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return rpc.None{}, err
}
