package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// ackStuck is how long commits wait without any acknowledgement before they count as stuck.
	ackStuck = time.Second
	// recordGap is the minimum time between two passes over all groups.
	recordGap = 20 * time.Millisecond
	// recordSteps limits the changes to one group's record per pass.
	recordSteps = 64
)

// keepRecord updates each group's record from heartbeats: which replicas may acknowledge (R17, R20), and whether the group is degraded.
func (k *Keeper) keepRecord(ctx context.Context, term uint64) {
	tick := time.NewTicker(k.cfg.HeartbeatInterval / 2)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-k.recordDue:
		}
		for _, g := range k.cfg.Store.State().Groups() {
			k.keepGroup(ctx, term, g.Name)
		}
		wait.Sleep(ctx, recordGap)
	}
}

// keepGroup changes one group's record step by step, and reads the state again after each change.
func (k *Keeper) keepGroup(ctx context.Context, term uint64, name string) {
	for range recordSteps {
		state := k.cfg.Store.State()
		g := state.Group(name)
		if g == nil || g.Removed || ctx.Err() != nil {
			return
		}
		change := k.nextChange(state, g)
		if change == nil {
			return
		}
		attempt, cancel := context.WithTimeout(ctx, k.cfg.CallTimeout)
		err := propose.InTerm(attempt, k.env, term, change)
		cancel()
		switch {
		case err == nil:
			k.tellChange(g, change)
		case ctx.Err() != nil:
			return
		case errors.Is(err, api.ErrStaleGeneration), errors.Is(err, &api.Error{Code: api.SwitchInProgress}):
			return // the record changed meanwhile; check again later
		default:
			k.log.Warn("the record of a group cannot be changed", "group", name, "error", err)
			return
		}
	}
}

func (k *Keeper) tellChange(g *fsm.HostGroup, change fsm.Command) {
	switch c := change.(type) {
	case *fsm.BeginReign:
		k.log.Warn("what replicas had received before does not count any more", "group", c.Group, "why", c.Why)
	case *fsm.MarkStranger:
		k.log.Info("a recorded replica has all that a stranger may have acknowledged", "group", c.Group, "stranger", g.Stranger.Hosts)
	case *fsm.SetReplica:
		k.log.Info("replica", "group", c.Group, "datasource", c.Address, "was", cmp.Or(c.From, "not recorded"), "is", cmp.Or(c.To, "not recorded"), "why", c.Why)
	case *fsm.SetDegraded:
		if c.To == fsm.SemiSyncOff {
			k.log.Warn("the group is degraded: commits wait for no acknowledgement, and what is written may be lost with the primary", "group", c.Group, "why", c.Why)
			return
		}
		k.log.Info("semi-sync of a degraded group", "group", c.Group, "becomes", c.To, "degraded_for", time.Since(time.Unix(0, g.Degraded.Since)).Round(time.Millisecond), "why", c.Why)
	}
}

// nextChange returns the next change to a group's record, or nil.
func (k *Keeper) nextChange(state *fsm.State, g *fsm.HostGroup) fsm.Command {
	v := k.viewRecord(state, g)
	if c := v.degraded(); c != nil {
		c.Group, c.Version, c.By = g.Name, g.RecordVersion, "keeper "+k.name()
		return c
	}
	if g.OpenSwitch != "" {
		return nil // R17: the record is fixed during a switch
	}
	if c := v.strangerCovered(); c != nil {
		return c
	}
	if c := v.bereft(k.receipts.last(v.primary)); c != nil && k.asRecorded(c.Received...) != nil {
		return c
	}
	addresses := slices.Clone(g.Datasources)
	for _, r := range g.Recorded {
		if !slices.Contains(addresses, r.Address) {
			addresses = append(addresses, r.Address)
		}
	}
	for _, address := range addresses {
		from := g.Replica(address)
		to, why := v.replica(address)
		if to == from {
			continue
		}
		if to == fsm.ReplicaJoining && elsewhere(state, g, address) {
			continue // another group still records this replica
		}
		c := &fsm.SetReplica{Group: g.Name, Address: address, From: from, To: to, Version: g.RecordVersion, Why: why}
		if to == "" { // R27: store the marks for the next leader
			c.Received = k.asRecorded(k.marks(g)...)
		}
		return c
	}
	return nil
}

func elsewhere(state *fsm.State, g *fsm.HostGroup, address string) bool {
	return slices.ContainsFunc(state.Groups(), func(o *fsm.HostGroup) bool { return o.Name != g.Name && o.Replica(address) != "" })
}

// recordView is the input to all decisions about a group's record.
type recordView struct {
	group   *fsm.HostGroup
	epoch   uint64
	primary string
	beats   map[string]fleet.AgentBeat
	lost    map[string]bool // servers whose agents are lost
}

func (k *Keeper) viewRecord(state *fsm.State, g *fsm.HostGroup) recordView {
	v := recordView{group: g, epoch: state.Epoch(), primary: g.Datasources[g.Writable], beats: map[string]fleet.AgentBeat{}, lost: map[string]bool{}}
	for _, address := range slices.Concat(g.Datasources, g.ReplicaSet()) {
		beat := k.presence.Agent(address)
		v.beats[address] = beat
		a := state.Agent(address)
		v.lost[address] = a != nil && a.Status == fsm.StatusLost && beat.Age >= k.waits.lost
	}
	return v
}

// acted reports whether an agent has acted on the record as of that log index.
func (v recordView) acted(b fleet.AgentBeat, index uint64) bool {
	return b.Fresh() && b.SemiSync.Acted.Epoch == v.epoch && b.SemiSync.Acted.Index >= index
}

// replica is the state that a replica should have in the record, and why.
func (v recordView) replica(address string) (to, why string) {
	now, b := v.group.Replica(address), v.beats[address]
	i := slices.IndexFunc(v.group.Recorded, func(r fsm.Recorded) bool { return r.Address == address })
	named := slices.Contains(v.group.Datasources, address)
	follows := b.Fresh() && named && address != v.primary && !b.Dead && b.MySQL.Status == 1 && b.ReadOnly && b.Source == v.primary && b.Unfit == "" &&
		(b.Receiving || v.group.Shortfall.Holds()) // R29: replicas stop receiving from a primary that is behind
	// Record an old primary before it follows. MariaDB takes back events with its own server_id only over an acknowledging
	// connection, and otherwise skips them.
	returns := b.Fresh() && named && address != v.primary && !b.Dead && b.MySQL.Status == 1 && b.ReadOnly && b.Role == "none" && b.Unfit == "" &&
		b.SemiSync.Managed && v.group.Committed != 0
	switch now {
	case "":
		switch {
		case follows:
			return fsm.ReplicaJoining, "it follows " + v.primary
		case returns:
			return fsm.ReplicaJoining, "it is about to follow " + v.primary
		}
	case fsm.ReplicaJoining:
		switch p := v.beats[v.primary]; {
		case b.Fresh() && b.Unfit != "":
			return fsm.ReplicaLeaving, b.Unfit
		case v.mayLeave(address):
			return fsm.ReplicaLeaving, itsAgentIsLost
		case follows && p.Fresh() && p.ReplicaVersion >= v.group.Recorded[i].Index && slices.Contains(p.ReplicaSet, address): // R17
			return fsm.ReplicaMember, "the agent of " + v.primary + " has stored the set with it"
		}
	case fsm.ReplicaMember:
		switch {
		case b.Fresh() && b.Unfit != "":
			return fsm.ReplicaLeaving, b.Unfit
		case v.mayLeave(address):
			return fsm.ReplicaLeaving, itsAgentIsLost
		}
	case fsm.ReplicaLeaving:
		switch {
		case follows:
			return fsm.ReplicaJoining, "it follows " + v.primary + " again"
		case v.acted(b, v.group.Recorded[i].Index) && b.SemiSync.Known && !b.SemiSync.Replica: // R20
			return "", "it confirmed that it acknowledges nothing"
		case v.hasLeft(address, v.group.Recorded[i].Index) != "":
			return "", "its agent is lost, it is not connected to " + v.primary + ", and " + v.hasLeft(address, v.group.Recorded[i].Index) + " has all that it can have acknowledged"
		}
	}
	return now, ""
}

const itsAgentIsLost = "its agent is lost, and others have all that was written"

// stuck is why commits wait in vain, empty when they do not.
func (v recordView) stuck() string {
	s := v.beats[v.primary].SemiSync
	if !v.beats[v.primary].Fresh() || !s.Managed || s.Waiting == 0 || time.Duration(s.WaitMS)*time.Millisecond < ackStuck {
		return ""
	}
	who := "none of " + strings.Join(v.group.ReplicaSet(), ", ") + " acknowledges"
	if len(v.group.Recorded) == 0 {
		who = "no replica is recorded that may acknowledge"
	}
	return fmt.Sprintf("%d commits wait for an acknowledgement: %s", s.Waiting, who)
}

// caughtUp names a recorded replica that is connected and has what the primary had
// a heartbeat ago.
func (v recordView) caughtUp() string {
	want := position.Required(v.beats[v.primary].PositionBefore)
	for _, r := range v.group.Recorded {
		b := v.beats[r.Address]
		if r.State != fsm.ReplicaLeaving && b.Fresh() && b.Receiving && b.Source == v.primary && b.SemiSync.Replica && v.acted(b, r.Index) &&
			position.Required(b.Received).Covers(want) {
			return r.Address
		}
	}
	return ""
}

// degraded returns the next change to the group's semi-sync state, or nil.
func (v recordView) degraded() *fsm.SetDegraded {
	g, p := v.group, v.beats[v.primary]
	if g.OpenSwitch != "" && g.Step != fsm.StepIdle {
		return nil // R17: fixed during a switch
	}
	available, stuck := g.Settings.Policy == fsm.PolicyAvailable, v.stuck()
	switch d := g.Degraded; {
	case (!d.On() || d.Restoring) && available && stuck != "" && p.SemiSync.Source && (!d.On() || v.acted(p, d.Index)):
		return &fsm.SetDegraded{To: fsm.SemiSyncOff, Why: stuck}
	case d.On() && !d.Restoring && !available:
		return &fsm.SetDegraded{To: fsm.SemiSyncRestoring, Why: "the policy is " + fsm.PolicyLossless}
	case d.On() && !d.Restoring:
		if who := v.caughtUp(); who != "" {
			return &fsm.SetDegraded{To: fsm.SemiSyncRestoring, Why: who + " is connected and has caught up"}
		}
	case d.Restoring && v.acted(p, d.Index) && p.SemiSync.Source && (p.SemiSync.Clients > 0 || !available): // R20: semi-sync is on
		return &fsm.SetDegraded{To: fsm.SemiSyncOn, Why: "commits wait for an acknowledgement"}
	}
	return nil
}

// recordChanges wakes keepRecord when a heartbeat says that commits wait in vain.
func (k *Keeper) recordChanges(beat api.AgentHeartbeatRequest) {
	if time.Duration(beat.SemiSync.WaitMS)*time.Millisecond < ackStuck {
		return
	}
	select {
	case k.recordDue <- struct{}{}:
	default:
	}
}

// recorded lists the replicas that a lossless failover counts (R19), without the old primary.
func (k *Keeper) recorded(s *fsm.Switch) []string {
	g := k.cfg.Store.State().Group(s.Group)
	if g == nil {
		return nil
	}
	return slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return a == s.FromAddress })
}

// membership is the state of a replica in the record, "" when it has none.
func (k *Keeper) membership(group, address string) string {
	if g := k.cfg.Store.State().Group(group); g != nil {
		return g.Replica(address)
	}
	return ""
}

// notMember is why a replica that is not a member cannot be the primary (R17).
func notMember(state string) string {
	switch state {
	case fsm.ReplicaMember:
		return ""
	case fsm.ReplicaJoining:
		return "it is joining the recorded replicas: the primary's agent has not stored the set with it yet"
	case fsm.ReplicaLeaving:
		return "it is leaving the recorded replicas"
	}
	return "it is not a recorded replica"
}

// checkDegraded: a degraded group has acknowledged writes that only its primary
// may have.
func (d *driver) checkDegraded(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleDegraded, OK: true, Input: "not degraded"}
	text := d.record.degradedText(s.Group)
	if text == "" {
		return check
	}
	check.Input, check.OK = text, s.Policy == fsm.PolicyAvailable
	check.Detail = "what was acknowledged since then may be on the primary alone"
	return check
}

// degradedText says since when a group is degraded and why; empty when it is not.
func (k *Keeper) degradedText(group string) string {
	g := k.cfg.Store.State().Group(group)
	if g == nil || !g.Degraded.On() {
		return ""
	}
	return fmt.Sprintf("degraded since %s: %s", display.Time(g.Degraded.Since).Format(time.RFC3339), g.Degraded.Why)
}

// replicaDrop forces a replica out of the record. A permanently lost replica cannot confirm that it stopped acknowledging.
func (k *Keeper) replicaDrop(ctx context.Context, c *rpc.Request[api.ReplicaDropRequest]) (api.ReplicaDropAnswer, error) {
	if err := k.leads(); err != nil {
		return api.ReplicaDropAnswer{}, err
	}
	if c.Body.Reason == "" {
		return api.ReplicaDropAnswer{}, api.Errorf(api.BadRequest, "%s: a reason is needed: it is what the others will read", c.Raw.Name)
	}
	if _, again, err := propose.Replied(k.cfg.Store.State(), c.Raw); again || err != nil {
		return api.ReplicaDropAnswer{}, err
	}
	beat := k.presence.Agent(c.Body.Address)
	if g := k.cfg.Store.State().Group(c.Body.HostGroup); g != nil && beat.Fresh() && !beat.Dead && beat.Receiving && beat.Source == g.Datasources[g.Writable] {
		return api.ReplicaDropAnswer{}, api.Errorf(api.InvalidSwitch, "%s follows the primary, its agent was heard %v ago: it would be recorded again at once. Stop its server, or take it out of the configuration", c.Body.Address, beat.Age.Round(time.Millisecond))
	}
	others, forgone := k.without(c.Body.HostGroup, c.Body.Address)
	_, err := k.env.Propose(ctx, c.Raw, &fsm.SetReplica{Group: c.Body.HostGroup, Address: c.Body.Address, Force: true, Why: c.Body.Reason, Received: k.asRecorded(others...)})
	if err == nil {
		k.receipts.forget(c.Body.Address)
		k.log.Warn("a replica was dropped from the record by force: what it alone has acknowledged is not counted any more", "group", c.Body.HostGroup, "datasource", c.Body.Address, "alone", cmp.Or(forgone, "nothing is known"), "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return api.ReplicaDropAnswer{GivenUp: forgone}, err
}

// recordProblems reports problems with a group's record.
func (k *Keeper) recordProblems(state *fsm.State, g *fsm.HostGroup, add func(format string, args ...any)) {
	if g.Degraded.On() {
		add("host group %s is %s; what is written now may be lost with %s", g.Name, k.degradedText(g.Name), g.Datasources[g.Writable])
	}
	k.strangerProblems(state, g, add)
	k.restartProblems(g, add)
	v := k.viewRecord(state, g)
	if stuck := v.stuck(); stuck != "" {
		add("host group %s: %s (policy %s)", g.Name, stuck, cmp.Or(g.Settings.Policy, fsm.PolicyLossless))
	}
	gone := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return slices.Contains(g.Datasources, a) })
	for _, address := range slices.Concat(g.Datasources, gone) {
		switch state := g.Replica(address); {
		case address == g.Datasources[g.Writable] || state == fsm.ReplicaMember || g.OpenSwitch != "":
		case !slices.Contains(g.Datasources, address):
			add("%s is not in host group %s any more, and has not confirmed that it acknowledges nothing", address, g.Name)
		case v.beats[address].Fresh() || k.term.Load() == 0: // a silent agent is already reported
			add("datasource %s of host group %s cannot take over: %s", address, g.Name, notMember(state))
		}
	}
}

// observe takes an agent's heartbeat before it is answered. An error refuses the heartbeat.
func (k *Keeper) observe(ctx context.Context, beat api.AgentHeartbeatRequest) error {
	k.recordChanges(beat)
	state := k.cfg.Store.State()
	if g, i := state.GroupOf(beat.Address); g != nil {
		if i == g.Writable && !g.IsFrozen() {
			if err := k.noteStranger(ctx, state, g, beat); err != nil { // R28
				return err
			}
			k.checkRestart(ctx, g, beat) // R29
		}
		k.receipts.note(g, beat)
	}
	return nil
}
