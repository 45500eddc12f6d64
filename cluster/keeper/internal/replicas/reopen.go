package replicas

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// groupReopen lets a held primary open, and gives up what only replicas have. For an open primary it accepts a recorded loss.
func (r *Record) groupReopen(ctx context.Context, c *rpc.Request[api.GroupReopenRequest]) (api.GroupReopenAnswer, error) {
	var answer api.GroupReopenAnswer
	if err := r.Env.Leads(); err != nil {
		return answer, err
	}
	state := r.Env.Store.State()
	if _, again, err := propose.Replied(state, c.Raw); again || err != nil {
		return answer, err
	}
	g := state.Group(c.Body.HostGroup)
	if g == nil || g.Removed {
		return answer, api.Errorf(api.KeyMissing, "no host group %q", c.Body.HostGroup)
	}
	p, primary := r.restarts.get(g), g.Primary()
	beat := r.Presence.Agent(primary)
	has := position.OfPrimary(beat.Position, beat.Applied)
	switch {
	case c.Body.Reason == "":
		return answer, api.Errorf(api.BadRequest, "%s: a reason is needed: it is what the others will read", c.Raw.Name)
	case !p.checking && r.Shortfall(g) == "" && ShowsLoss(g, r.Env.Now()): // the primary is open already
		_, err := r.Env.Propose(ctx, c.Raw, &fsm.SetLoss{Group: g.Name})
		return api.GroupReopenAnswer{GivenUp: g.Loss.What}, err
	case p.checking && p.started == 0:
		return answer, api.Errorf(api.InvalidSwitch, "the agent of %s is too old to keep the replicas' GTIDs from being reused: upgrade it first", primary)
	case p.checking && !p.verdict.compared && p.verdict.doubt != "":
		return answer, api.Errorf(api.InvalidSwitch, "%s is not compared with its replicas (%s): try again, or fail over with policy available", primary, p.verdict.doubt)
	case !p.checking || p.verdict.admitted || !p.verdict.compared || beat.Restart == nil || beat.Silent:
		return answer, api.Errorf(api.InvalidSwitch, "%s is not a running primary that is held back for its replicas: see `zeroctl status`", primary)
	case has.Err() != nil:
		return answer, api.Errorf(api.InvalidSwitch, "the position of %s cannot be read: %v", primary, has.Err())
	case beat.Restart.Rewound:
		return answer, api.Errorf(api.InvalidSwitch, "the binary log of %s has transactions that its data files lack: fail over, or restore it with `zeroctl backup restore` and without that log",
			primary)
	case p.verdict.lacks != "" && !position.Read(beat.Restart.AtStart).Covers(has):
		return answer, api.Errorf(api.InvalidSwitch,
			"%s has logged transactions after %s under GTIDs that its replicas know as others: fail over, or restore it again and keep "+
				"all clients away, because the first read of a MEMORY table is logged too",
			primary, beat.Restart.AtStart)
	case g.IsMySQL() && !has.Union(p.verdict.position).From(beat.ServerUUID).Empty():
		if c.Body.RenewsUUID && beat.Tasks.CanRepair && beat.Tasks.CanRestart {
			return api.GroupReopenAnswer{NeedsUUID: primary}, nil
		}
		return answer, api.Errorf(api.InvalidSwitch, "MySQL cannot skip GTIDs, so %s would reuse numbers that replicas may have: "+
			"give it a new UUID with `zeroctl repair uuid %[1]s`, and try again", primary)
	}
	answer.GivenUp = cmp.Or(p.verdict.lacks, "whatever only the silent servers have received")
	waiver := &fsm.SetShortfall{
		Group: g.Name, Committed: g.Committed, Reign: g.Reign, Why: c.Body.Reason,
		Shortfall: fsm.Shortfall{Position: p.verdict.position.String(), Waived: p.started},
		Received:  []fsm.Received{{Address: primary, Position: has.String()}},
	}
	if _, err := r.Env.Propose(ctx, c.Raw, waiver); err != nil {
		return api.GroupReopenAnswer{}, err
	}
	r.Env.Log.Warn("a restarted primary was reopened by force",
		"group", g.Name, "datasource", primary, "given_up", answer.GivenUp, "by", c.Caller.ID, "reason", c.Body.Reason)
	return answer, nil
}
