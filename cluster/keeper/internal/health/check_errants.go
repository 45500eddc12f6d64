package health

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkErrants reports the replicas that have begun transactions of their own, and still replicate. MariaDB stops at
// such a transaction only when the primary next writes in the same GTID domain, which may be never. MySQL never stops.
func (r *Reporter) checkErrants(state *fsm.State, g *fsm.HostGroup, out *report) {
	primary := r.Presence.Agent(g.Primary())
	if g.OpenSwitch != "" || !primary.Fresh() {
		return
	}
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if !beat.Fresh() || state.Apart(g, address) == fsm.ApartHandsOff {
			continue
		}
		if own := ownWrites(primary.AgentHeartbeatRequest, beat.AgentHeartbeatRequest); own != "" {
			out.add(finding.ErrantTransactions.About(address, "%s has written up to %s itself, which the primary lacks", datasource(g, address), own).
				With(finding.Zeroctl("clone", "start", address, "--force")))
		}
	}
}

// ownWrites returns the last GTIDs that a following replica has made and its primary lacks. A replica that has
// stopped or is unfit has its agent's finding.
func ownWrites(primary, replica api.AgentHeartbeatRequest) string {
	if primary.Role != "primary" || !replica.Receiving || replica.Unfit != "" {
		return ""
	}
	return eligibility.Errant(&primary, &replica)
}

// leaveToClone takes the advice to rebuild out of the findings of a server whose clone runs, or is about to start by itself.
func (out *report) leaveToClone(g *fsm.HostGroup, f api.Finding) api.Finding {
	_, runs := out.find(finding.RebuildRunning, f.Subject, f.Group)
	needed, isNeeded := out.find(finding.RebuildNeeded, f.Subject, f.Group)
	advises := f.Kind == string(finding.ErrantTransactions) || f.Kind == string(finding.ReplicaUnfit)
	automatic := isNeeded && g.Settings.AutoClone
	if !advises || !runs && !automatic {
		return f
	}
	f.Commands = nil
	next := "The finding rebuild-needed says whether auto_clone rebuilds the server."
	if runs || len(needed.Commands) == 0 {
		next = "Wait for the clone."
	}
	if f.Kind == string(finding.ErrantTransactions) {
		next = "Apply what you need of those transactions on the primary. " + next
	}
	return f.Advise("%s", next)
}
