package keeper

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	ruleGone     = "the primary is gone"
	ruleReplicas = "every recorded replica can be asked"
	ruleReceived = "nothing that was received is missing"
	ruleMember   = "the candidate is a recorded replica"
	ruleDegraded = "commits were acknowledged by a replica"
	ruleStranger = "only recorded replicas acknowledged"
)

// examineFailover is a failover's preflight. It does not need the old primary.
func (d *driver) examineFailover(ctx context.Context, s *fsm.Switch) []fsm.Check {
	d.settleIn(ctx, s)
	state := d.cfg.Store.State()
	checks := []fsm.Check{
		d.checkGone(state, s),
		checkFenceable(state, s),
		d.checkReachable(state, s),
		identityCheck("candidate identity", d.candidate(s), state),
		d.checkMember(s),
		checkDistinct(state, s),
		d.checkReplicas(s),
		d.checkReceived(s),
		d.checkDegraded(s),
		d.checkStranger(state, s),
		d.checkLoad(ctx, s),
		d.checkFitFailover(s),
		{Rule: ruleBinlog, OK: true, Input: "skipped: in a failover everything that was received is applied before the commit"},
	}
	if g := state.Group(s.Group); s.Any && g != nil {
		checks = append(checks, d.survey.choiceSoFar(g, d.record.takesJoining(s)))
	}
	return append(checks, d.checkSupported(s)...)
}

// settleIn waits for connections to a new leader. An established leader does not wait: an absent process may have died with the primary.
func (d *driver) settleIn(ctx context.Context, s *fsm.Switch) {
	ctx, cancel := context.WithTimeout(ctx, d.waits.grace)
	defer cancel()
	for ctx.Err() == nil && d.presence.Age() < d.times.Lease && !d.connected(s) {
		wait.Sleep(ctx, orderPauseMin)
	}
}

// connected reports whether all recorded replicas' agents and all running proxies are connected.
func (d *driver) connected(s *fsm.Switch) bool {
	for _, p := range d.cfg.Store.State().Proxies(s.Cluster) {
		if p.Status == fsm.StatusUp && !d.conns.HasProxy(p) {
			return false
		}
	}
	for _, address := range d.record.recorded(s) {
		if !d.conns.HasAgent(address) {
			return false
		}
	}
	return true
}

// checkGone keeps an overloaded primary from being taken for dead. An operator's request always passes.
func (d *driver) checkGone(state *fsm.State, s *fsm.Switch) fsm.Check {
	g := state.Group(s.Group)
	if g == nil {
		return fsm.Check{Rule: ruleGone, Input: "the host group is gone"}
	}
	e := d.survey.evidenceOf(state, g)
	e.unused = d.unused(s)
	ok, why := e.gone()
	check := fsm.Check{Rule: ruleGone, OK: ok, Input: why}
	if s.ByOperator {
		check.OK, check.Detail = true, "an operator asked for it"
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

// checkReachable lists the unreachable proxies. The failover waits for their leases to expire.
func (d *driver) checkReachable(state *fsm.State, s *fsm.Switch) fsm.Check {
	count := 0
	var missing []string
	for _, p := range d.roster.Active(state, s.Cluster) {
		count++
		if !d.conns.HasProxy(p) {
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
	recorded := d.record.recorded(s)
	for _, address := range recorded {
		if !d.conns.HasAgent(address) {
			missing = append(missing, address)
		}
	}
	check := fsm.Check{Rule: ruleReplicas, OK: len(missing) == 0, Input: fmt.Sprintf("%d of %d recorded replicas, policy %s", len(recorded)-len(missing), len(recorded), s.Policy)}
	switch {
	case len(recorded) == 0:
		check.OK, check.Detail = false, "no replica is recorded: nobody but the primary is known to have what it acknowledged"
	case len(missing) > 0:
		check.Detail = "what only these have received would be lost: " + strings.Join(missing, ", ")
		check.OK = s.Policy == fsm.PolicyAvailable && len(missing) < len(recorded)
	}
	return check
}
