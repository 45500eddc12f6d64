package verify

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

type request = rpc.Request[api.VerifyRequest]

// Handlers implements feature.Feature.
func (d *Driver) Handlers() wire.Handlers {
	return wire.Handlers{
		api.VerifyStart:  d.handle(d.start),
		api.VerifyCancel: d.handle(d.cancel),
		api.VerifyShow:   d.handle(nil),
	}
}

// handle answers with the group's comparisons, after a change that may be nil.
func (d *Driver) handle(change func(context.Context, *request, group) error) wire.Handler {
	return rpc.Handle(func(ctx context.Context, c *request) (*api.Verification, error) {
		state, err := d.env.Store.Linearizable(ctx)
		if err != nil {
			return nil, err
		}
		g := state.Group(c.Body.HostGroup)
		if g == nil || g.Removed {
			return nil, api.Errorf(api.KeyMissing, "there is no host group %.256q", c.Body.HostGroup)
		}
		if change != nil {
			if err := change(ctx, c, group{g, state, d.env.Agents}); err != nil {
				return nil, err
			}
		}
		role := c.Caller.Role
		if c.Caller.Identity != nil {
			role = c.Caller.Identity.Role
		}
		return d.view(d.env.Store.State(), g, role == api.RoleOperator), nil
	}, []string{"hostGroup"})
}

func (d *Driver) start(ctx context.Context, c *request, g group) error {
	if _, again, err := propose.Replied(g.state, c.Raw); again || err != nil {
		return err
	}
	if a := g.absence(g.Primary()); a.lasting {
		return api.Errorf(api.TaskRefused, "the primary %s: %s; upgrade it", a.Name, a.Reason)
	}
	if why := g.impossible(); why != "" {
		return api.Errorf(api.TaskRefused, "host group %s: %s", g.Name, why)
	}
	run := fsm.VerifyRun{By: c.Caller.ID, Only: c.Body.Only, Unthrottled: c.Body.Unthrottled, Servers: g.starts()}
	_, err := d.env.Propose(ctx, c.Raw, &fsm.StartVerify{Group: g.Name, Run: run})
	return err
}

// impossible says why no replica would take part in a run, or returns "".
func (g group) impossible() string {
	var skipped []fsm.Omission
	for _, address := range g.replicas() {
		a := g.absence(address)
		if !a.lasting {
			return ""
		}
		skipped = append(skipped, a.Omission)
	}
	return noReplica(skipped)
}

func (d *Driver) cancel(ctx context.Context, c *request, g group) error {
	_, err := d.env.Propose(ctx, c.Raw, &fsm.CancelVerify{Group: g.Name, By: c.Caller.ID})
	return err
}
