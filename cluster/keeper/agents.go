package keeper

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
)

// AgentHeartbeatProcessor registers the agent and answers with the grant for its datasource.
func (k *Keeper) AgentHeartbeatProcessor(ctx context.Context, c *rpc.Request[api.AgentHeartbeatRequest]) (api.HeartbeatAnswer, error) {
	if err := k.leads(); err != nil {
		return api.HeartbeatAnswer{}, err
	}
	hello := c.Caller.Hello
	if c.Body.Address != hello.Address {
		return api.HeartbeatAnswer{}, api.Errorf(api.BadRequest, "agent %s said Hello for datasource %s and beats for %s", c.Caller.ID, hello.Address, c.Body.Address)
	}
	received := lease.Now()
	k.presence.beatAgent(c.Body.Address, c.Body)
	if err := k.heard(ctx, c.Body.HostGroup, c.Body.Stamp, "the agent of "+c.Body.Address); err != nil { // R25
		return api.HeartbeatAnswer{}, err
	}
	k.recordChanges(c.Body)
	state := k.cfg.Store.State()
	if g, i := state.GroupOf(c.Body.Address); g != nil {
		if i == g.Writable && !g.IsFrozen() {
			if err := k.noteStranger(ctx, state, g, c.Body); err != nil { // R28
				return api.HeartbeatAnswer{}, err
			}
			k.checkRestart(ctx, g, c.Body) // R29
		}
		k.receipts.note(g, c.Body)
	}
	row := state.Agent(c.Body.Address)
	want := fsm.RegisterAgent{Address: c.Body.Address, ID: c.Caller.ID, Listen: c.Body.Listen, Version: c.Body.Version, ServerID: c.Body.ServerID, Incarnation: hello.Incarnation, Zone: c.Body.Zone}
	if row != nil && want.ServerID == "" {
		want.ServerID = row.ServerID
	}
	if row == nil || want != (fsm.RegisterAgent{Address: row.Address, ID: row.ID, Listen: row.Listen, Version: row.Version, ServerID: row.ServerID, Incarnation: row.Incarnation, Zone: row.Zone}) {
		if row != nil && row.ServerID != "" && want.ServerID != row.ServerID {
			k.log.Warn("another server answers at a datasource's address", "datasource", row.Address, "was", row.ServerID, "is", want.ServerID)
		}
		if err := k.record(ctx, &want); err != nil {
			return api.HeartbeatAnswer{}, err
		}
		k.log.Info("agent registered", "datasource", want.Address, "agent", want.ID)
	} else if row.Status == fsm.StatusLost {
		if err := k.record(ctx, &fsm.SetAgentStatus{Address: row.Address, Incarnation: row.Incarnation, Status: fsm.StatusUp}); err != nil {
			return api.HeartbeatAnswer{}, err
		}
		k.log.Info("agent up", "datasource", row.Address)
	}
	if g, i := k.cfg.Store.State().GroupOf(c.Body.Address); c.Body.Dead && g != nil && i == g.Writable && g.OpenSwitch == "" {
		// A dead server needs no lease. Ask again at once, because a failover needs several such reports in a row.
		return api.HeartbeatAnswer{Seq: c.Body.Seq, Status: fsm.StatusUp, IntervalMS: max(k.cfg.HeartbeatInterval.Milliseconds()/16, 1), Grants: []api.Grant{}}, nil
	}
	by := process{agentHolder(c.Body.Address), hello.Incarnation}
	return k.lend(ctx, by, received, func(state *fsm.State, _ bool) (api.HeartbeatAnswer, []string) {
		return k.agentAnswer(state, c.Body.Address, hello.Incarnation, c.Body.Seq)
	})
}

// agentAnswer builds an agent's grant, which names the primary and says whether it may be writable. It also returns the
// group that the agent's lease covers.
func (k *Keeper) agentAnswer(state *fsm.State, address, incarnation string, seq uint64) (api.HeartbeatAnswer, []string) {
	answer := api.HeartbeatAnswer{Seq: seq, Status: fsm.StatusUp, Grants: []api.Grant{}}
	var counts []string
	if row := state.Agent(address); row == nil || row.Incarnation != incarnation {
		return answer, nil // a newer process answers for the server
	}
	answer.LeaseMS = k.times.Lease.Milliseconds()
	g, _ := state.GroupOf(address)
	if g != nil && g.IsFrozen() {
		return answer, nil // R25: a grant would overwrite the agent's memory; replicas keep acknowledging
	}
	answer.Moment = api.Moment{Epoch: state.Epoch(), Index: state.Index()}
	if g != nil {
		one := grant(state, g)
		admission, held := k.admission(g) // R29
		one.Open, one.Admission = agentOpen(g) && !(held && one.Primary.Address == address), &admission
		one.Policy = cmp.Or(g.Settings.Policy, fsm.PolicyLossless)
		one.ReplicaSet, one.ReplicaVersion = g.ReplicaSet(), g.RecordVersion // R17
		replica := g.Replica(address)
		one.Acknowledge = replica == fsm.ReplicaJoining || replica == fsm.ReplicaMember    // R20
		one.Degraded = g.Degraded.On() && !g.Degraded.Restoring || len(g.Datasources) == 1 // only a single server waits for no replica; an absent replica still counts
		if one.Primary.Address == address {
			one.Lost = lostReplicas(state, g)
			one.Events = k.eventsToWake(state, g)
		}
		one.Failsafe, one.Peers = failsafe(state, g)
		one.Members, one.ReplicationTLS = members(state, g), k.groupTLS(g, address)
		one.Reign, one.Position = g.Reign, k.reminder(g, address)
		answer.Grants = append(answer.Grants, one)
		if one.Open && one.Primary.Address == address {
			counts = append(counts, g.Name)
		}
	}
	return answer, counts
}

// agentOpen reports whether the primary of g may be writable (R4). No server may be writable from the start of fencing
// until the commit or the rollback.
func agentOpen(g *fsm.HostGroup) bool {
	return g.Step != fsm.StepFencing && g.Step != fsm.StepCatchingUp
}

func (k *Keeper) agentList(ctx context.Context, c *rpc.Request[api.AgentListRequest]) (api.AgentListAnswer, error) {
	state, err := feature.Read(ctx, k.env, c)
	if err != nil {
		return api.AgentListAnswer{}, err
	}
	agents, next, err := feature.Page(k.viewAgents(state), c.Body.Page, func(a api.Agent) string { return a.Address })
	return api.AgentListAnswer{Agents: agents, Next: next}, err
}

// askAgent forwards an operator's question to an agent and returns the answer unchanged.
func (k *Keeper) askAgent(ctx context.Context, address, name string, body any) (rpc.Text, error) {
	if err := k.leads(); err != nil {
		return "", err
	}
	if k.cfg.Store.State().Agent(address) == nil {
		return "", api.Errorf(api.KeyMissing, "no agent for the datasource %s: `zeroctl agent list` shows them", address)
	}
	ctx, cancel := context.WithTimeout(ctx, k.cfg.CallTimeout)
	defer cancel()
	var answer json.RawMessage
	err := order(ctx, &k.agents, address, name, nil, body, &answer)
	return rpc.Text(answer), err
}

func (k *Keeper) agentLoad(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	return k.askAgent(ctx, c.Body.Address, api.LoadFetch, api.LoadFetchRequest{})
}

func (k *Keeper) agentBinlog(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	if c.Body.Role != api.BinlogMaster && c.Body.Role != api.BinlogSlave {
		return "", api.Errorf(api.BadRequest, "role %q: want %s or %s", c.Body.Role, api.BinlogMaster, api.BinlogSlave)
	}
	return k.askAgent(ctx, c.Body.Address, api.BinlogFetch, api.BinlogFetchRequest{Role: c.Body.Role})
}

func (k *Keeper) agentState(ctx context.Context, c *rpc.Request[api.AgentRef]) (rpc.Text, error) {
	return k.askAgent(ctx, c.Body.Address, api.StateFetch, api.StateFetchRequest{})
}
