package keepers

import (
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// Place is the server's place in its host group, from the newest of memory, grant and orders.
type Place struct {
	Group   string // empty: none
	Primary string
	Stamp   api.Stamp
	Grant   api.Grant // zero before the first answer
	Fresh   bool      // grant is recent, and no order is newer
}

// Locator finds the server's Place. It needs three sources: the memory survives a restart, a grant may not be stored yet,
// and an order can overtake the answer to a heartbeat.
type Locator struct {
	Contact *Contact
	Memory  *rolestate.Store
	Ordered func(group string) api.Stamp // the highest stamp that has arrived for a group
}

// Place returns the zero value for a server outside every host group.
func (l Locator) Place() Place {
	latest := l.Contact.Last()
	m, grants := l.Memory.Get(), latest.Grants
	told := latest.Moment != api.Moment{} // the answer for a frozen group has neither grant nor moment
	recent := time.Since(latest.Answered) < max(clock.Default, 5*latest.Interval)
	p := Place{Group: m.HostGroup, Primary: m.Primary, Stamp: m.Stamp}
	switch {
	case len(grants) > 0:
		if p.Grant = grants[0]; p.Grant.HostGroup != p.Group || p.Grant.Stamp.Compare(p.Stamp) >= 0 {
			p.Group, p.Primary, p.Stamp = p.Grant.HostGroup, p.Grant.Primary.Address, p.Grant.Stamp
		}
	case told:
		return Place{}
	}
	if ordered := l.Ordered(p.Group); ordered.Compare(p.Stamp) > 0 {
		p.Stamp = ordered
	}
	p.Fresh = len(grants) > 0 && recent && p.Stamp == p.Grant.Stamp
	return p
}

// Switching reports whether a switch is open.
func (p Place) Switching() bool { return p.Stamp.Generation != 0 && p.Stamp.Step != api.StepIdle }

// ErrSwitch refuses a task because a switch is open.
func (p Place) ErrSwitch() error {
	return api.Errorf(api.SwitchInProgress, "host group %s is switching (fencing token %s): try again afterwards", p.Group, p.Stamp)
}

// ErrPrimary refuses a task that would stop the primary.
func (p Place) ErrPrimary() error {
	return api.Errorf(api.TaskRefused, "%s is the primary of %s: switch to another server first", p.Primary, p.Group)
}
