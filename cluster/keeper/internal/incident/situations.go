package incident

import "github.com/zerokeeper/zero/transport/api"

// Situation is a set of circumstances in which a finding may mean less.
type Situation uint16

// The circumstances of a finding's server, host group or fleet.
const (
	Apart    Situation = 1 << iota // the server is to stay outside the semi-sync set
	Observer                       // and is an observer
	Unneeded                       // it has left that set, and no failover needs it
	HandsOff                       // and an operator works on it, who expects trouble

	Adopted        // the group is adopted, and not yet armed
	AdoptedPrimary // the server is its primary
	AdoptedEmpty   // the server awaits its first clone there
	AdoptedFleet   // the fleet has only that group, whose primary has no agent yet

	Copying    // the group is being filled with its source's data
	AwaitsCopy // the replica is yet to get that data, and the rebuilds advance
	MovingIn   // the fleet has a group with an outside source, and no other that could create commit markers

	BackupsGoverned // a policy or a suspension decides whether the group has backups

	// These two lower only a message. Status and hooks keep the severity.
	StandbyMessage    // the site takes no writes, so a lost server endangers none
	FrozenSiteMessage // it serves nobody
)

// What lowers every kind whose row does not keep its severity.
const (
	usuallyNote    = HandsOff | Copying | AwaitsCopy
	usuallyWarning = Unneeded
)

// If returns s if it holds, and otherwise the empty set.
func (s Situation) If(holds bool) Situation {
	if holds {
		return s
	}
	return 0
}

// Weigh returns a finding with the severity that it has in a situation, and whether it is shown at all.
func Weigh(f api.Finding, s Situation) (_ api.Finding, shown bool) {
	c := classOf(f)
	switch lowers := s &^ c.kept; {
	case lowers&(usuallyNote|c.note) != 0:
		f.Severity = api.SeverityNote
	case lowers&(usuallyWarning|c.warning) != 0 && f.Severity == api.SeverityCritical:
		f.Severity = api.SeverityWarning
	}
	return f, s&c.hidden == 0
}
