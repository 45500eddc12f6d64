package incident

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// routes counts a host group's proxies by what they report of its primary.
type routes struct {
	all, open, blocked          int
	usersRefused, probesRefused int
	full                        int    // they have lately refused a client at some limit
	extra                       bool   // see ProxyReport
	why                         string // one of them is blocked
}

func (r Reports) routes() (ways routes) {
	g := r.Group
	primary := g.Primary()
	for _, p := range r.Proxies {
		if p.Extra {
			ways.extra = ways.extra || p.Up
			continue
		}
		ways.all++
		if !p.Up {
			ways.block(cmp.Or(ways.why, "no proxy is up"))
			continue
		}
		if p.Beat == nil {
			continue
		}
		if p.Beat.Rehearsal != nil && has(p.Beat.Rehearsal.Findings, finding.ProxyFull) {
			ways.full++
		}
		switch probe := p.Beat.Probes[g.Name]; {
		case probe.Address == primary && probe.Failures > 0:
			ways.block("no proxy reaches its primary")
		case slices.Contains(p.Beat.Leaseless, g.Name):
			ways.block("no proxy has a lease for it")
		case probe.Address != primary:
		case refusesAll(probe.Users, primary):
			ways.usersRefused++
		case probe.NoLogin[primary] != "":
			ways.probesRefused++
		case probe.ReadOnly && g.Site.Writes():
			ways.block("its primary is read-only")
		default:
			ways.open++
		}
	}
	return ways
}

func (ways *routes) block(why string) {
	ways.blocked++
	ways.why = why
}

func (ways *routes) allBlocked() bool { return ways.all > 0 && ways.blocked == ways.all }

// stop says why no proxy passes a write, or returns "".
func (ways *routes) stop() string {
	if ways.allBlocked() && !ways.extra {
		return ways.why
	}
	return ""
}

func refusesAll(logins *api.UserLogins, primary string) bool {
	if logins == nil {
		return false
	}
	refused := len(logins.Refused[primary])
	return refused+len(logins.Locked) > 0 && refused >= min(logins.Users, api.MaxRefused)
}
