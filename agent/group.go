package agent

import (
	"time"

	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// place is the server's place in its host group, from the newest of memory, grant and orders.
type place struct {
	group   string // empty: none
	primary string
	stamp   api.Stamp
	grant   api.Grant // zero before the first answer
	fresh   bool      // grant is recent, and no order is newer
}

func (a *Agent) place() place {
	latest := a.contact.last()
	m, grants := a.memory.Get(), latest.grants
	told := latest.moment != api.Moment{} // the answer for a frozen group has neither grant nor moment
	recent := time.Since(latest.answered) < max(clock.Default, 5*latest.interval)
	p := place{group: m.HostGroup, primary: m.Primary, stamp: m.Stamp}
	switch {
	case len(grants) > 0:
		if p.grant = grants[0]; p.grant.HostGroup != p.group || p.grant.Stamp.Compare(p.stamp) >= 0 {
			p.group, p.primary, p.stamp = p.grant.HostGroup, p.grant.Primary.Address, p.grant.Stamp
		}
	case told:
		return place{}
	}
	if ordered := a.failsafe.Newest(p.group); ordered.Compare(p.stamp) > 0 {
		p.stamp = ordered
	}
	p.fresh = len(grants) > 0 && recent && p.stamp == p.grant.Stamp
	return p
}

// switching reports whether a switch is open.
func (p place) switching() bool { return p.stamp.Generation != 0 && p.stamp.Step != api.StepIdle }

func (p place) errSwitch() error {
	return api.Errorf(api.SwitchInProgress, "host group %s is switching (stamp %s): try again afterwards", p.group, p.stamp)
}

// Switching reports whether the server's host group has an open switch.
func (a *Agent) Switching() bool { return a.place().switching() }

// Group names the server's host group, also while no keeper is reachable. primary needs a keeper's recent word.
// Group fails for a server outside every group, during a clone, and for a server of an abandoned history.
// It also fails while the datasource has another agent.
func (a *Agent) Group() (name string, primary bool, err error) {
	p := a.place()
	switch refusal := a.contact.last().refusal(); {
	case refusal != nil:
		return "", false, refusal
	case p.group == "":
		return "", false, api.Errorf(api.TaskRefused, "no keeper names a host group for %s", a.db.Address())
	case a.server.Status().Clone.Runs():
		return "", false, api.Errorf(api.TaskRefused, "%s: %s", a.db.Address(), a.server.Status().Clone.Why())
	case a.Abandoned(): // R31
		return "", false, a.errAbandoned(api.TaskRefused)
	}
	s := a.server.State()
	held := s.Reachable && !a.memory.Get().Admits(s) // R29: its history may not be the group's
	return p.group, p.primary == a.db.Address() && p.fresh && !p.switching() && !held, nil
}
