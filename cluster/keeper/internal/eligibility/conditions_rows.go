package eligibility

import (
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The conditions under which a replica's rows may not be the primary's, although it has every GTID.
//
// Only a confirmed loss bars a candidate. The others demote it, because a doubt costs less than an outage. Such a replica has
// received every write, so it keeps acknowledging, and others may catch up from it.
var (
	// LacksRows is waived by the policy available, and by a switchover that accepts differences.
	LacksRows = &Condition{summary: "it lacks rows of the primary, or has other values", private: true, holds: func(s *Server) string {
		if s.Reports(finding.ConvertedRowsMissing) { // a failover does not wait until that is stored as a difference
			return "it lacks rows of a table that was converted from MEMORY"
		}
		table := LackedTable(s.Compared, s.primaryAddress(), s.Address)
		return textIf(table != "", "it lacks rows of the primary, or has other values, in "+table)
	}}
	Drifted = &Condition{summary: "it has drifted", private: true, holds: func(s *Server) string {
		return changed(fit.Verdict{Drift: s.Drift})
	}}
	errantWrites = &Condition{summary: "it has errant transactions", private: true, holds: func(s *Server) string {
		return changed(fit.Verdict{Errant: Errant(&s.Primary.AgentHeartbeatRequest, &s.AgentHeartbeatRequest)})
	}}
	failedAsPrimary = when(changed(fit.Verdict{Uncompared: true}), func(s *Server) bool { return s.Uncompared })
	DisputedRows    = &Condition{summary: "a comparison has found other rows on it than on the primary", private: true, holds: func(s *Server) string {
		table := DisputedTable(s.Compared, s.primaryAddress(), s.Address)
		return textIf(table != "", "it differs from the primary in "+table)
	}}
	Crashed = when("it went through crash recovery, and its rows were not compared since", func(s *Server) bool {
		return CrashUncompared(s.Compared, s.Address, &s.AgentHeartbeatRequest)
	})
	lacksMemoryRows = when("it has yet to copy the rows of MEMORY tables", func(s *Server) bool { return s.Reports(finding.MemoryRowsMissing) })
	damagedTables   = when("it has tables that do not open", func(s *Server) bool { return s.Clients != nil && len(s.Clients.Damaged) > 0 })

	// errantWrites has only the certain cases. These two also hold while heartbeats of different ages leave a doubt.
	aheadOfPrimary = when("it has written transactions that the primary lacks", func(s *Server) bool {
		own := position.Read(s.Position).From(origin(&s.AgentHeartbeatRequest))
		return !position.OfPrimary(s.Primary.Position, s.Primary.Applied).Covers(own)
	})
	localWrite = when("its binary log may end with a write of its own", endsWithLocalWrite)

	Filtered = &Condition{summary: "it has a filter, or had one since its last rebuild", holds: func(s *Server) string {
		names := filterNames(s.Clients)
		return textIf(len(names) > 0, "it has or had the filters "+strings.Join(names, ", "))
	}}
	// A filter that all servers have is the site's choice. Any other loses acknowledged rows in a failover (R38).
	OwnFilters = &Condition{summary: "it has a replication filter that the primary or a semi-sync replica lacks", holds: func(s *Server) string {
		return textIf(s.filtersMoreThan(s.Primary.Clients) || slices.ContainsFunc(s.SetViews, s.filtersMoreThan), "its replication filters have left rows out")
	}}
	primaryFilters = &Condition{summary: "the primary filters its binary log", holds: func(s *Server) string {
		for _, name := range filterNames(s.Primary.Clients) {
			if strings.HasPrefix(name, "binlog_") {
				return "the primary's " + name + " keeps writes from it"
			}
		}
		return ""
	}}
)

// Reports says whether the heartbeat has a finding of that kind.
func (r Report) Reports(kind finding.Kind) bool {
	return slices.ContainsFunc(r.Findings, func(f api.Finding) bool { return f.Kind == string(kind) })
}

// changed uses the words of the replica's agent, which gets the same facts with its grant.
func changed(data fit.Verdict) string { return textIf(data.Changed() != "", "it "+data.Changed()) }

func filterNames(view *api.ClientView) []string {
	if view == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(view.Filters))
}

func (s *Server) filtersMoreThan(other *api.ClientView) bool {
	return other != nil && slices.ContainsFunc(filterNames(s.Clients), func(name string) bool {
		return strings.Contains(name, "replicate_") && other.Filters[name] != s.Clients.Filters[name]
	})
}

// endsWithLocalWrite reports whether a domain of a replica's binary log ends with a write that was not replicated. An
// unreadable position counts as such a write.
func endsWithLocalWrite(s *Server) bool {
	logged, err := gtid.Parse(s.Position)
	applied, errApplied := gtid.Parse(s.Applied)
	if err != nil || errApplied != nil {
		return true
	}
	if s.Group.IsMySQL() { // it counts a server's own writes as applied, so only the primary's set shows them
		return !position.Read(s.Primary.Position).Covers(logged.From(s.ServerUUID))
	}
	replicated := func(id gtid.ID) bool { return applied.Last(id.Domain) == id }
	return !logged.From(s.ServerID).Drop(replicated).Empty()
}
