package fsm

import "strings"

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

	Reached  SiteAddresses // of this site, as an operator gave them; empty: the registered ones
	Invited  int64         // when the open invitation expires
	Peer     SitePeer
	Outside  SiteOutside
	Revision uint64 // rises whenever the source's password may have changed

	Move  SiteMove
	Copy  SiteCopy
	Extra SiteExtra

	Events string // see SourceEvents
}

// SourceEvents returns the scheduled events that last ran at the source, and that a promotion enables here.
func (s Site) SourceEvents() []string {
	return strings.FieldsFunc(s.Events, func(r rune) bool { return r == 0 })
}

// SetSourceEvents joins the names with the only character that no name has.
func (s *Site) SetSourceEvents(names []string) { s.Events = strings.Join(names, "\x00") }

// SiteAddresses are where one site reaches the other. The lists are joined by commas, so that a Site is comparable.
type SiteAddresses struct{ Keepers, Proxies string }

// SitePeer is the other fleet of a pair. The zero value means none.
type SitePeer struct {
	Side      uint8 // of this site: 1 has invited, and 2 has followed
	Addresses SiteAddresses
	CA        string // of its proxies
	Told      int64  // when it reported these, by its own clock
}

// SiteOutside is a source that zero does not manage. The zero value means none.
type SiteOutside struct {
	Addresses, User, CA string
	State               string // its GTID state at the last request to follow it or to promote this group
	Extra               string // GTIDs that it has beyond the promotion
}

// SiteMove is an operator's request that this site be promoted.
type SiteMove struct {
	ID         uint64
	Epoch      uint64 // the request ends when the site leaves it
	Until      int64
	By, Reason string
	MayBeLost  string // set if the source is lost
	Asks       bool   // this site is ready, and asks the other for the right to write
	Error      string // why it was given up
}

// SiteCopy says that a standby's data must be replaced before it replicates. The zero value means no.
type SiteCopy struct {
	From     uint64 // a rewind of this generation or a later one is the copy
	Own      bool   // the present data has never followed the source, so the group may go back to it
	Diverged bool   // the present data has transactions that the source has lost, and no operator has given them up
}

// SiteExtra describes what only this site had when it was frozen (R50).
type SiteExtra struct {
	Shared      string // the other site's GTID state at its promotion
	Saved       bool
	GTIDs, File string
}

// Paired reports whether the group has a second site.
func (s Site) Paired() bool { return s.Peer.Side != 0 }

// Tied reports whether the group has a source, a second site, or an invitation for one.
func (s Site) Tied() bool { return s.Paired() || s.Outside.Addresses != "" || s.Invited != 0 }

// Moves reports whether an operator's request to promote this site is open.
func (s Site) Moves() bool {
	return s.Move.ID != 0 && s.Move.Error == "" && s.Move.Epoch == s.Epoch && !s.Writes()
}

// AwaitsCopy reports whether the group is a standby whose copy of the source has not committed yet.
func (g *HostGroup) AwaitsCopy() bool {
	return g.Site.Role == SiteStandby && g.History.Rewound < g.Site.Copy.From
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
	// Move is the SiteMove.ID of the request, at either site.
	Move uint64
}
