package switching

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// This file has what a switch does about a new primary whose rows differ, or are in doubt.

const ruleRows = "the candidate has the primary's rows"

func (v Survey) eligibleContenders(g *fsm.HostGroup) []contender {
	return slices.DeleteFunc(v.contenders(g, false), func(c contender) bool { return !c.eligible() })
}

// everyCandidateLacks says what any failover would take from the clients now, or returns "".
func (v Survey) everyCandidateLacks(g *fsm.HostGroup) (why string) {
	if len(fsm.VerificationOf(v.Env.Store.State(), g).Differences) == 0 {
		return ""
	}
	for _, c := range v.eligibleContenders(g) {
		lacks := c.verdict.Reason(eligibility.LacksRows)
		if !lacks.Holds() {
			return ""
		}
		why = sentences(why, c.address+": "+lacks.Text)
	}
	return why
}

// checkRows refuses a lossless failover to a replica that lacks rows of the primary. A sound candidate adds no check.
func checkRows(state *fsm.State, s *fsm.Switch) []fsm.Check {
	table := lackedTable(state, s.FromAddress, s.ToAddress)
	if table == "" {
		return nil
	}
	return []fsm.Check{{
		Rule: ruleRows, OK: s.Policy == fsm.PolicyAvailable, Input: s.ToAddress + " lacks rows of the primary, or has other values, in " + table,
		Detail: "clients have seen those rows: " + strangerRemedy,
	}}
}

func lackedTable(state *fsm.State, primary, address string) string {
	return eligibility.LackedTable(comparisons(state, address), primary, address)
}

// lostByDrift describes what a new primary may lack although its GTIDs are complete, or returns "".
func (v Survey) lostByDrift(primary, address string) string {
	if drift := fsm.Drift(v.Env.Store.State(), address); drift != "" {
		return "the rows in which " + address + " had drifted (" + drift + ")"
	}
	if table := lackedTable(v.Env.Store.State(), primary, address); table != "" {
		return "the rows that " + address + " lacked, as in " + table
	}
	return ""
}

// driftAsDifference makes a planned switch refuse a candidate that has drifted, lacks rows or is uncompared, unless the operator
// accepts differences. Any other known difference in the rows is only a remark.
func (v Survey) driftAsDifference(primary, address string) []api.Difference {
	if drift := fsm.Drift(v.Env.Store.State(), address); drift != "" {
		return []api.Difference{{Name: rowsName, Primary: "the rows of the majority", Candidate: drift, Effect: "clients would get other rows", Refuses: true}}
	}
	if table := lackedTable(v.Env.Store.State(), primary, address); table != "" {
		return []api.Difference{{Name: rowsName, Primary: "the rows that clients know", Candidate: "lacks rows of " + table, Effect: "clients would lose rows", Refuses: true}}
	}
	if fsm.Uncompared(v.Env.Store.State(), address) {
		return []api.Difference{{
			Name: rowsName, Primary: "the rows that clients know", Candidate: "not compared since it failed as the primary",
			Effect: "crash recovery may have left it with other rows, so wait for `zeroctl group verify`", Refuses: true,
		}}
	}
	if remark := otherRows(v.Env.Store.State(), primary, address); remark != "" {
		return []api.Difference{{Name: rowsName, Primary: "the rows that clients know", Candidate: "other rows", Effect: remark}}
	}
	if v.crashUncompared(v.Env.Store.State(), address) {
		return []api.Difference{{Name: rowsName, Primary: "the rows that clients know", Candidate: "not compared since its crash recovery", Effect: address + " " + uncomparedCrash}}
	}
	return nil
}

const (
	rowsName        = "rows"
	uncomparedCrash = "went through crash recovery, and its rows were not compared since"
)

func (v Survey) crashUncompared(state *fsm.State, address string) bool {
	beat := v.Presence.Agent(address)
	return (beat.LastCrash != 0 || beat.ServerCrashed) && eligibility.CrashUncompared(comparisons(state, address), address, &beat.AgentHeartbeatRequest)
}

// comparisons returns the record of a server's host group.
func comparisons(state *fsm.State, address string) fsm.Verification {
	for _, g := range state.Groups() {
		if !g.Removed && slices.Contains(g.Datasources, address) {
			return fsm.VerificationOf(state, g)
		}
	}
	return fsm.Verification{}
}

// otherRows says where clients would get other rows from a new primary, or returns "".
func otherRows(state *fsm.State, primary, address string) string {
	const shown = 3
	var objects []string
	for _, d := range comparisons(state, primary).Differences {
		name, own, other := cmp.Or(d.Table, "further objects"), d.SideOf(address), d.SideOf(primary)
		if min(own, other) >= 0 && own != other && !slices.Contains(objects, name) {
			objects = append(objects, name)
		}
	}
	if len(objects) == 0 {
		return ""
	} else if len(objects) > shown {
		objects = append(objects[:shown], "and more")
	}
	return "clients would get other rows, because " + address + " differs from " + primary + " in " + strings.Join(objects, ", ")
}

// Remarks returns what an operator must see of the checks that have passed.
func Remarks(checks []fsm.Check) (list []string) {
	for _, c := range checks {
		if c.OK && c.Rule == ruleFit+": "+rowsName {
			list = append(list, c.Detail)
		}
	}
	return list
}
