package switching

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	ruleGone     = "the primary is gone"
	ruleDeclared = "an operator treats the primary as lost" // instead of ruleGone, if the evidence does not support that
	ruleReplicas = "every recorded replica can be asked"
	ruleReceived = "nothing that was received is missing"
	ruleMember   = "the candidate is a recorded replica"
	ruleDegraded = "commits were acknowledged by a replica"
	ruleStranger = "only recorded replicas acknowledged"
)

// examineFailover is a failover's preflight. It does not need the old primary.
func (d *driver) examineFailover(ctx context.Context, s *fsm.Switch) []fsm.Check {
	state := d.Env.Store.State()
	checks := []fsm.Check{
		d.checkGone(state, s),
		checkFenceable(state, s),
		d.checkAbsentProxies(state, s),
		identityCheck("candidate identity", candidate(s), state),
		d.checkMember(s),
		checkDistinct(state, s),
		d.checkReplicas(s),
		d.checkReceived(ctx, s),
		checkDegraded(state, s),
		d.checkStranger(state, s),
		d.checkLoad(ctx, s),
		d.checkFitFailover(s),
		{Rule: ruleBinlog, OK: true, Input: "skipped: in a failover everything that was received is applied before the commit"},
	}
	checks = append(checks, checkRows(state, s)...)
	if g := state.Group(s.Group); s.Any && g != nil {
		checks = append(checks, d.survey.choiceSoFar(g, d.survey.takesJoining(s)))
	}
	if g := state.Group(s.Group); g != nil {
		checks = append(checks, d.survey.checkFlavors(g, s)...)
		if g.IsMySQL() {
			checks = append(checks, d.examineMySQLFailover(g, s)...)
		}
		checks = append(checks, d.survey.checkConfirmed(ctx, g, s)...)
	}
	return append(checks, d.checkSupported(s)...)
}

// checkGone keeps an overloaded primary from being taken for dead. An operator's request always passes.
func (d *driver) checkGone(state *fsm.State, s *fsm.Switch) fsm.Check {
	g := state.Group(s.Group)
	if g == nil {
		return fsm.Check{Rule: ruleGone, Input: "the host group is gone"}
	}
	e := d.survey.evidenceOf(state, g)
	e.unused = d.neverOpened(s)
	ok, why := e.gone()
	check := fsm.Check{Rule: ruleGone, OK: ok, Input: why}
	if s.ByOperator {
		check.OK, check.Detail = true, "an operator asked for it"
		if !ok {
			check.Rule = ruleDeclared
		}
	}
	if outage, down := d.survey.Outage(state, g); down && check.OK {
		check.Detail = sentences(check.Detail, outage.note(d.Env.Now()))
	}
	return check
}

// checkFenceable refuses a primary that never had an agent, because it could stay writable.
func checkFenceable(state *fsm.State, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: "the primary has an agent", Input: s.FromAddress}
	if a := state.Agent(s.FromAddress); a != nil {
		check.OK, check.Input = true, fmt.Sprintf("%s: agent %s is %s", s.FromAddress, a.ID, a.Status)
		return check
	}
	check.Detail = "a server without an agent cannot be fenced, and may keep writing"
	return check
}

// checkAbsentProxies lists the unreachable proxies. The failover waits for their leases to expire.
func (d *driver) checkAbsentProxies(state *fsm.State, s *fsm.Switch) fsm.Check {
	count := 0
	var missing []string
	for _, p := range d.Voters.Active(state, s.Cluster) {
		count++
		if !d.Connections.HasProxy(p) {
			missing = append(missing, p.ID)
		}
	}
	check := fsm.Check{Rule: "proxies", OK: true, Input: fmt.Sprintf("%d proxies in cluster %s", count, s.Cluster)}
	if len(missing) > 0 {
		check.Detail = "not connected, their leases will be waited for: " + strings.Join(missing, ", ")
	}
	return check
}

// checkReplicas needs every recorded replica under PolicyLossless, and otherwise at least one (R19). An unrecorded replica
// acknowledged nothing and does not count.
func (d *driver) checkReplicas(s *fsm.Switch) fsm.Check {
	var missing []string
	recorded := d.survey.recorded(s)
	for _, address := range recorded {
		if !d.Connections.HasAgent(address) {
			missing = append(missing, address)
		}
	}
	check := fsm.Check{Rule: ruleReplicas, OK: len(missing) == 0, Input: fmt.Sprintf("%d of %d semi-sync replicas, policy %s", len(recorded)-len(missing), len(recorded), s.Policy)}
	switch {
	case len(recorded) == 0:
		check.OK, check.Detail = false, "there is no semi-sync replica: nobody but the primary is known to have what it acknowledged"
	case len(missing) > 0:
		check.Detail = "what only these have received would be lost: " + strings.Join(missing, ", ")
		check.OK = s.Policy == fsm.PolicyAvailable && len(missing) < len(recorded)
	}
	return check
}

// checkReceived compares the replicas' positions with their marks (R27). A restarted server knows its position only after
// its relay log is read. gatherReceived decides in that case.
func (d *driver) checkReceived(ctx context.Context, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleReceived, OK: true}
	g := d.Env.Store.State().Group(s.Group)
	if g == nil {
		return check
	}
	left := gtid.Set{}
	for _, address := range d.survey.recorded(s) {
		beat := d.Presence.Agent(address)
		if beat.HostCrashed && d.Replicas.Shortfall(g) != "" { // R36: see excuseCrashed
			check.Input = address + " is compared with the restarted primary when it stops receiving"
			return check
		}
		if beat.Forgot {
			check.OK, check.Detail = s.Policy == fsm.PolicyAvailable, contender{address: address, hostCrashed: beat.HostCrashed}.forgetful()
			return check
		}
		received := position.Read(beat.Received)
		switch {
		case received.Empty():
			check.Input = address + " reports its position when it stops receiving"
			return check
		case received.Err() != nil:
			check.OK, check.Input = s.Policy == fsm.PolicyAvailable, fmt.Sprintf("%s does not say what it has received (%v)", address, received.Err())
			return check
		}
		left = left.Union(received)
	}
	marks := d.Replicas.Marks(g)
	if replicas.Missing(marks, left) != "" { // a replica that lost its relay log may have fetched it again since its heartbeat
		left = left.Union(d.receivedNow(ctx, s))
	}
	check.Input = "the replicas have " + position.Text(left)
	if check.Detail = replicas.Missing(marks, left); check.Detail != "" {
		check.OK = s.Policy == fsm.PolicyAvailable
	}
	return check
}

// receivedNow asks the recorded replicas what they have received. One that does not answer in time adds nothing.
func (d *driver) receivedNow(ctx context.Context, s *fsm.Switch) gtid.Set {
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Grace)
	defer cancel()
	addresses := d.survey.recorded(s)
	each := make([]gtid.Set, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			if state, err := d.orderAgent(ctx, address, api.StateFetch, nil, api.StateFetchRequest{}); err == nil {
				each[i] = position.Read(receivedOf(state))
			}
		})
	}
	asking.Wait()
	var all gtid.Set
	for _, one := range each {
		all = all.Union(one)
	}
	return all
}

// checkDegraded: a degraded group has acknowledged writes that only its primary
// may have.
func checkDegraded(state *fsm.State, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleDegraded, OK: true, Input: "not degraded"}
	text := replicas.Degradation(state.Group(s.Group))
	if text == "" {
		return check
	}
	check.Input, check.OK = text, s.Policy == fsm.PolicyAvailable
	check.Detail = "what was acknowledged since then may be on the primary alone"
	return check
}

const strangerRemedy = "bring the primary back, or fail over with policy " + fsm.PolicyAvailable + ", which records the risk"

// checkStranger refuses a lossless failover that cannot account for a stranger. A running primary has all that the stranger
// acknowledged. gatherReceived compares the candidate with a stranger that has stopped.
func (d *driver) checkStranger(state *fsm.State, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleStranger, OK: true, Input: "no unmanaged replica is known"}
	g := state.Group(s.Group)
	if g == nil {
		return check
	}
	mark := d.Replicas.Stranger(state, g)
	if !mark.Marked() {
		return check
	}
	check.Input = d.Replicas.StrangerRisk(s.Group, "")
	beat := d.Presence.Agent(s.FromAddress)
	if runs := beat.Answers(); !runs && mark.Until == "" && s.Policy != fsm.PolicyAvailable {
		check.OK, check.Detail = false, strangerRemedy
	}
	return check
}

// checkSupported refuses a failover from a running server that its agent leaves alone. That agent's lease ends, and the
// server stays writable. A supported server adds no check.
func (d *driver) checkSupported(s *fsm.Switch) []fsm.Check {
	if beat := d.Presence.Agent(s.FromAddress); !beat.Fresh() || !beat.MySQL.Unsupported || beat.Dead {
		return nil
	}
	return []fsm.Check{{
		Rule: "the primary can be fenced", Input: s.FromAddress + " is an unsupported server",
		Detail: "its agent neither makes it read-only nor kills it: stop the server and its agent first",
	}}
}
