package site

import "github.com/zerokeeper/zero/transport/api"

// State is what the other site's decisions depend on.
type State struct {
	Role    string `json:"role"`
	Epoch   uint64 `json:"epoch"`
	Yielded bool   `json:"yielded,omitempty"` // this standby has given the right to write in Epoch to the other site
	Asks    bool   `json:"asks,omitempty"`    // an operator wants this standby promoted; ends with Epoch, or by expiry
}

// Step is a change of a site's own State.
type Step uint8

// The steps. Each commits only if the site still has the role and the epoch that it was decided on.
const (
	Stay      Step = iota
	Demote         // fence, and then commit
	Promote        // reach the other site's final position, commit, and then open
	YieldBack      // return a right to write that this site has not taken
	Freeze         // the other site was promoted without this one's consent
	Adopt          // note the other site's epoch, or that it has taken the right to write
)

// Decide returns a site's next step, and its state after that step (R48, R50).
//
// No step gives two writable sites, however old other is. But an old Asks would move the writes when nobody wants that any
// more. So only Freeze may follow from a call of the other site, and the rest from its answer to this site's own call.
func Decide(own, other State) (Step, State) {
	isMain, ahead, level := own.Role == api.SiteMain, other.Epoch > own.Epoch, other.Epoch == own.Epoch
	otherIsMain := other.Role == api.SiteMain
	offered := own.Role == api.SiteStandby && other.Yielded && ahead
	switch {
	case otherIsMain && ahead && (isMain || own.Yielded): // a site that has just yielded may also have writes that the other lacks
		return Freeze, State{Role: api.SiteFrozen, Epoch: other.Epoch}
	case otherIsMain && (ahead || level && own.Yielded), isMain && ahead: // a main site is behind only after a restore of its keepers
		return Adopt, State{Role: own.Role, Epoch: other.Epoch, Asks: own.Asks && level}
	case isMain && level && other.Role == api.SiteStandby && other.Asks:
		return Demote, State{Role: api.SiteStandby, Epoch: own.Epoch + 1, Yielded: true}
	case offered && other.Asks:
		return YieldBack, State{Role: api.SiteStandby, Epoch: other.Epoch + 1, Yielded: true}
	case offered: // also after the request has expired, because otherwise no site would write
		return Promote, State{Role: api.SiteMain, Epoch: other.Epoch}
	}
	return Stay, own
}

// ForcedEpoch returns the epoch of a promotion without the other site's consent (R50). known is the highest epoch that this site
// knows. Planned steps take the other site at most one further. The sides 1 and 2 never get the same epoch.
func ForcedEpoch(known uint64, side uint8) uint64 {
	return known + 2 + (known+uint64(side))%2
}
