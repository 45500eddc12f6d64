package fsm

// A host group's roles among sites, as in package api.
const (
	SiteMain    = "main"
	SiteStandby = "standby"
	SiteFrozen  = "frozen"
)

// Kinds of switches that keep the primary, and change the group's role at their commit.
const (
	KindDemote  = "demote"
	KindPromote = "promote"
)

// Site is a host group's place among two sites, or behind an outside source. The zero value means neither.
type Site struct {
	Role  string
	Epoch uint64 // rises whenever the right to write changes sites
	Since int64  // of the role

	// Yielded means that this standby has given the right to write in Epoch to the other site.
	Yielded bool
	// Turn is the position at which the role last changed: the final one after a demotion, and the first after a promotion.
	Turn      Position
	MayBeLost string // by the last promotion
}

// Writes reports whether the group's primary may be writable.
func (s Site) Writes() bool { return s.Role == "" || s.Role == SiteMain }

// SiteChange is what a switch of KindDemote or KindPromote commits.
type SiteChange struct {
	From, To uint64 // epochs; the request and the commit are refused unless the group is still at From
	// After is the source's final position, which a promotion needs exactly.
	After Position
	// MayBeLost is set in place of After if the source is lost.
	MayBeLost string
}
