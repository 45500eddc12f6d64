package verify

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// notFoundAgain takes the place of a difference's run once a narrowed run has missed the difference. It may have been mended, or
// RENAME TABLE may have given the name to another table. Only a run over all tables can tell.
const notFoundAgain = "not found again"

// mayHaveMoved reports whether a difference that the finished run would end may still exist under another name.
func mayHaveMoved(v *fsm.Verification, d fsm.Difference) bool {
	if v.Run.Whole() || slices.Contains([]string{"database", "routine", "trigger"}, d.Kind) { // no statement renames these
		return false
	}
	return !slices.ContainsFunc(v.Differences, func(o fsm.Difference) bool { return o.Run == v.Run.ID && sameObject(o, d) && divides(o, d) })
}

// divides reports whether all servers that disagree in earlier disagree in d too.
func divides(d, earlier fsm.Difference) bool {
	for _, a := range servers(earlier) {
		if d.SideOf(a) < 0 || slices.ContainsFunc(servers(earlier), func(b string) bool { return earlier.SideOf(a) != earlier.SideOf(b) && d.SideOf(a) == d.SideOf(b) }) {
			return false
		}
	}
	return true
}

// awaitsFullRun is false once such a run has begun, so that a cancelled one does not start again.
func awaitsFullRun(v fsm.Verification) bool {
	return !v.Run.Whole() && slices.ContainsFunc(v.Differences, func(d fsm.Difference) bool { return d.Run == notFoundAgain })
}

// amendFull updates the last full run's list of uncompared objects after a narrowed run, because the group's status rests on it.
func amendFull(v *fsm.Verification) {
	if v.Full.ID == "" {
		return
	}
	list := slices.DeleteFunc(slices.Clone(v.Full.Uncompared), func(old fsm.Omission) bool {
		return slices.ContainsFunc(v.Run.Uncompared, func(o fsm.Omission) bool { return o.Name == old.Name }) ||
			!v.Full.Truncated && !missedServers(v.Run) && covers(v, fsm.Difference{Kind: api.DifferentRows, Table: old.Name})
	})
	list = append(list, v.Run.Uncompared...)
	v.Full.Truncated = v.Full.Truncated || v.Run.Truncated || len(list) > fsm.MaxVerifyItems
	v.Full.Uncompared = list[:min(len(list), fsm.MaxVerifyItems)]
}
