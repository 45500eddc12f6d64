package switching

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// A drifted replica has received every write, so it keeps acknowledging, and others may catch up from it. A failover promotes it
// only if no other replica can take over, because a few wrong rows usually cost less than an outage.

// verdict returns the verdict on a replica's data.
func (v Survey) verdict(primary, address string) fit.Verdict {
	return fleet.Verdict(v.Env.Store.State(), address, v.Presence.Agent(primary), v.Presence.Agent(address))
}

// lostByDrift describes what a new primary may lack although its GTIDs are complete, or returns "".
func (v Survey) lostByDrift(primary, address string) string {
	if drift := v.verdict(primary, address).Drift; drift != "" {
		return "the rows in which " + address + " had drifted (" + drift + ")"
	}
	return ""
}

// driftAsDifference makes a planned switch refuse a drifted candidate, unless the operator accepts differences.
func (v Survey) driftAsDifference(primary, address string) []api.Difference {
	drift := v.verdict(primary, address).Drift
	if drift == "" {
		return nil
	}
	return []api.Difference{{Name: "rows", Primary: "the rows of the majority", Candidate: drift, Effect: "clients would get other rows", Refuses: true}}
}
