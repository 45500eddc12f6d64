package verify

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// notFoundAgain takes the place of a difference's run once a narrowed run has missed the difference. It may have been mended, or
// RENAME TABLE may have given the name to another table. Only a run over all tables can tell.
const notFoundAgain = "not found again"

// mayBeRenamed reports whether d's object may have another name by now, under which the finished run did not look for it.
func mayBeRenamed(v *fsm.Verification, d fsm.Difference) bool {
	if v.Run.Whole() { // it has looked under every name
		return false
	}
	if slices.Contains([]string{"database", "routine", "trigger"}, d.Kind) { // no statement renames these
		return false
	}
	stillUnderItsName := slices.ContainsFunc(v.Differences, func(found fsm.Difference) bool {
		return found.Run == v.Run.ID && sameObject(found, d) && divides(found, d)
	})
	return !stillUnderItsName
}

// divides reports whether d has all servers of earlier, and any two that disagree in earlier disagree in d too.
func divides(d, earlier fsm.Difference) bool {
	all := servers(earlier)
	for _, a := range all {
		if d.SideOf(a) < 0 {
			return false
		}
		for _, b := range all {
			disagreed := earlier.SideOf(a) != earlier.SideOf(b)
			if disagreed && d.SideOf(a) == d.SideOf(b) {
				return false
			}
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
			!v.Full.Truncated && !missedServers(v.Run) && comparedObject(v, fsm.Difference{Kind: api.DifferentRows, Table: old.Name})
	})
	list = append(list, v.Run.Uncompared...)
	v.Full.Truncated = v.Full.Truncated || v.Run.Truncated || len(list) > fsm.MaxVerifyItems
	v.Full.Uncompared = list[:min(len(list), fsm.MaxVerifyItems)]
}
