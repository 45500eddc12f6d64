package switching

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// An operator's failover may promote an observer. The switch then treats the observers in its StandIns like recorded replicas:
// it prepares them, stops their receivers, and lets the candidate catch up from them.

const ruleObserver = "an operator promotes an observer" // instead of ruleMember

// fillStandIns completes a failover that names an observer, or says why that server cannot be promoted.
func (v Survey) fillStandIns(state *fsm.State, request *fsm.RequestSwitch) error {
	g := state.Group(request.Group)
	if g == nil || g.Removed || !g.TakesObserver(request.ByOperator, request.Policy) {
		return nil
	}
	to := addressAt(g, request.To)
	if state.Apart(g, to) != fsm.ApartObserver {
		return nil
	}
	if why := v.Presence.Agent(to).WhyNoStandIn(); why != "" {
		return api.Errorf(api.NoCandidate, "the read replica %s cannot become the primary: %s", to, why)
	}
	request.StandIns = strings.Join(fleet.StandIns(v.Presence.Agent, state, g), ",")
	return nil
}

// checkObserver takes the place of checkMember in a failover to an observer.
func (d *driver) checkObserver(s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: ruleMember, Input: s.ToAddress + " is a read replica"}
	switch silent := slices.DeleteFunc(d.survey.recorded(s), d.Connections.HasAgent); {
	case len(s.StandIns) == 0:
		check.Detail = "it is a read replica, and may lack confirmed writes. To accept that: " + display.ObserverCommand(s.Group, s.ToAddress)
	case len(silent) > 0:
		check.Detail = stillPromises(s.Group, silent)
	default:
		check.Rule, check.OK = ruleObserver, true
		check.Detail = fmt.Sprintf("the read replica %s may lack confirmed writes. If %s is only cut off, make sure that no client still writes there", s.ToAddress, s.FromAddress)
	}
	return check
}

// toObserver reports whether s is a failover that names an observer.
func (v Survey) toObserver(s *fsm.Switch) bool {
	state := v.Env.Store.State()
	g := state.Group(s.Group)
	return g != nil && failover(s) && state.Apart(g, s.ToAddress) == fsm.ApartObserver
}
