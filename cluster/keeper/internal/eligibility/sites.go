package eligibility

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// PrimaryOpen reports whether a primary's heartbeat shows it at work in its group's role: writable at a main site, read-only and
// following the source at a standby, and read-only at a frozen site. The caller checks that the server answers.
func PrimaryOpen(g *fsm.HostGroup, beat *api.AgentHeartbeatRequest) bool {
	return open(g.Site.Role, beat.ReadOnly, beat.Site != nil && beat.Site.Following)
}

// Opened is [PrimaryOpen] for the answer to an order.
func Opened(role string, answer api.AgentState) bool {
	return open(role, answer.ReadOnly, answer.Following)
}

func open(role string, readOnly, following bool) bool {
	switch role {
	case fsm.SiteStandby:
		return readOnly && following
	case fsm.SiteFrozen:
		return readOnly
	}
	return !readOnly
}

// Such an agent gets no grant, because it would make a primary writable.
var knowsNoSites = when("its agent is too old for a standby site", func(s *Server) bool {
	return !s.Group.Site.Writes() && s.Heard && s.Site == nil
}).alsoOfPrimary()

// PromotionBar says why a standby's primary must not take over from its source, if there is a reason. That server is a replica of
// the source whose rows become the only ones, so what bars a donor bars it too.
func PromotionBar(s *Server, sourceLost bool) Reason {
	verdict := Judge(Donor, s)
	outvoted := slices.ContainsFunc(s.Compared.Differences, func(d fsm.Difference) bool { return d.Odd == s.Address })
	found := map[*Condition]string{
		Filtered: Filtered.holds(s),
		Drifted:  cmp.Or(Drifted.holds(s), textIf(outvoted, "its rows differ from those of most servers")),
	}
	if !sourceLost { // the replicas have these transactions too, and only the source could supply a copy without them
		found[errantWrites] = beyondSource(s)
	}
	for condition, text := range found {
		if text != "" {
			verdict = verdict.With(condition, text)
		}
	}
	return verdict.Bar()
}

// beyondSource describes what a standby's primary has certainly written itself since it follows, or returns "".
func beyondSource(s *Server) string {
	if s.Site == nil || s.Site.Seen == nil {
		return ""
	}
	shared := position.State(s.Site.Seen.Position).Union(position.State(s.Group.Site.Turn.GTIDPos))
	if !s.Group.IsMySQL() { // gtid_slave_pos omits local writes
		shared = shared.Union(position.State(s.Applied))
	}
	own := position.State(s.Position).From(origin(&s.AgentHeartbeatRequest)).Minus(shared)
	return textIf(own.Count() > 0, "it has written "+position.Text(own)+" itself, which its source lacks")
}
