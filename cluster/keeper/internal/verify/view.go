package verify

import (
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// recordOf returns a group's record without the differences of servers that have left.
func recordOf(state *fsm.State, g *fsm.HostGroup) fsm.Verification {
	v := fsm.VerificationOf(state, g)
	var standing []fsm.Difference
	for _, d := range v.Differences {
		if d = amongMembers(d, g); len(d.Sides) > 1 || len(d.Drifted) > 0 {
			standing = append(standing, d)
		}
	}
	v.Differences = standing
	return v
}

func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return display.Time(nanos)
}

// Summary says whether and when a group's data was compared. It is nil for a group without a schedule, a run and a difference.
func Summary(state *fsm.State, g *fsm.HostGroup) *api.VerifySummary {
	v := recordOf(state, g)
	if g.Settings.VerifyEvery == 0 && v.Run.ID == "" && len(v.Differences) == 0 {
		return nil
	}
	s := &api.VerifySummary{EveryMS: time.Duration(g.Settings.VerifyEvery).Milliseconds(), Compared: timeOf(v.Full.Ended), Running: v.Run.Running()}
	switch {
	case len(v.Differences) > 0:
		s.Result = api.VerifyDiffers
	case v.Full.ID == "":
	case len(leftOut(v.Full, g))+len(v.Full.Uncompared) > 0:
		s.Result = api.VerifyIncomplete
	default:
		s.Result = api.VerifyEqual
	}
	return s
}

// leftOut returns the group's present servers that a run did not compare.
func leftOut(r fsm.VerifyRun, g *fsm.HostGroup) []fsm.Omission {
	list := slices.DeleteFunc(slices.Clone(r.Skipped), func(o fsm.Omission) bool { return !slices.Contains(g.Datasources, o.Name) })
	for _, address := range g.Datasources {
		if !has(r.Servers, address) && !r.Skips(address) {
			list = append(list, fsm.Omission{Name: address, Reason: "it joined later"})
		}
	}
	return list
}

// View shows a group's comparisons without the values of keys. It is nil when Summary is.
func (d *Driver) View(state *fsm.State, g *fsm.HostGroup) *api.Verification {
	if Summary(state, g) == nil {
		return nil
	}
	return d.view(state, g, false)
}

func (d *Driver) view(state *fsm.State, g *fsm.HostGroup, withKeys bool) *api.Verification {
	v := recordOf(state, g)
	view := &api.Verification{HostGroup: g.Name, Run: viewRun(v.Run, g), Differences: []api.StandingDifference{}, Nontransactional: v.Nontransactional}
	if s := Summary(state, g); s != nil {
		view.Summary = *s
	}
	d.mu.Lock()
	live := d.working[g.Name]
	d.mu.Unlock()
	if v.Run.Running() && live.version == v.Version {
		view.Run = viewRun(live.run, g)
		view.Run.Waits = live.waits
	}
	if v.Full.ID != v.Run.ID {
		view.Full = viewRun(v.Full, g)
	}
	switch {
	case v.Run.Running():
	case awaitsFullRun(v):
		view.Next = timeOf(notBefore(g, v))
	case v.Scheduled != 0:
		view.Next = timeOf(due(g, v))
	}
	for _, d := range v.Differences {
		if slices.ContainsFunc(v.Differences, func(other fsm.Difference) bool { return repeats(d, other) }) {
			continue
		}
		shown := api.StandingDifference{Kind: d.Kind, Table: d.Table, Key: d.Key, Detail: d.Detail, Drifted: d.Drifted, Verdict: verdictText(d), Found: timeOf(d.Found)}
		for _, side := range d.Sides {
			shown.Sides = append(shown.Sides, side.Servers)
		}
		if withKeys {
			shown.From, shown.To = d.From, d.To
		}
		view.Differences = append(view.Differences, shown)
	}
	return view
}

func viewRun(r fsm.VerifyRun, g *fsm.HostGroup) *api.VerifyRun {
	if r.ID == "" {
		return nil
	}
	view := &api.VerifyRun{
		ID: r.ID, By: r.By, Only: r.Only, Nontransactional: r.Nontransactional, Unthrottled: r.Unthrottled,
		State: r.State, Started: timeOf(r.Started), Ended: timeOf(r.Ended), Error: r.Error, Truncated: r.Truncated,
		Table: r.Table, Tables: r.Tables, TablesTotal: r.TablesTotal, Rows: r.Rows, RowsTotal: r.RowsTotal, Servers: []string{},
	}
	for _, s := range r.Servers {
		if !r.Skips(s.Address) {
			view.Servers = append(view.Servers, s.Address)
		}
	}
	for _, o := range leftOut(r, g) {
		view.Skipped = append(view.Skipped, api.SkippedServer{Address: o.Name, Reason: o.Reason})
	}
	for _, o := range r.Uncompared {
		view.Uncompared = append(view.Uncompared, api.Uncompared{Table: o.Name, Reason: o.Reason})
	}
	return view
}

func verdictText(d fsm.Difference) string {
	var parts []string
	if len(d.Drifted) > 0 {
		parts = append(parts, "drifted: "+strings.Join(d.Drifted, ", "))
	}
	switch {
	case !undecided(d):
	case d.Odd != "":
		parts = append(parts, "the replicas outvoted their primary "+d.Odd+": "+sidesText(d))
	case majority(d, nil) >= 0:
		parts = append(parts, "no majority: "+sidesText(d), "a clone and its donor count as one vote")
	default:
		parts = append(parts, "no majority: "+sidesText(d))
	}
	if d.Run == notFoundAgain {
		parts = append(parts, "not found again, but it may have been renamed, so only a comparison of all tables ends this")
	}
	return strings.Join(parts, "; ")
}

func sidesText(d fsm.Difference) string {
	var sides []string
	for _, side := range d.Sides {
		sides = append(sides, strings.Join(side.Servers, " and "))
	}
	return strings.Join(sides, " against ")
}

// repeats reports whether d only says for fewer servers what another difference says.
func repeats(d, other fsm.Difference) bool {
	sameRows := sameObject(d, other) && d.From == other.From && d.To == other.To
	fewerServers := len(servers(d)) < len(servers(other))
	return sameRows && fewerServers && slices.Equal(d.Drifted, other.Drifted) && divides(other, d)
}
