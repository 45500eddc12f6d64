package verify

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A difference divides servers into sides that disagree about one object, such as a table. Its drifted servers are those that a
// majority has outvoted. While a run is open, addDifference enters what it finds, under the run's ID. A run reports no
// agreement, so only its end shows which differences of earlier runs are gone.

// keepStandingDifferences keeps of v.Differences what still stands after the finished run v.Run.
func keepStandingDifferences(v *fsm.Verification, g *fsm.HostGroup) {
	var standing []fsm.Difference
	for _, d := range v.Differences {
		d = amongMembers(d, g)
		shown := evidenceOn(v, d)
		if v.Run.Whole() && d.Run == notFoundAgain {
			d.Run = "" // this is the run over all tables that d has waited for
		}
		switch {
		case shown == notDisproved:
		case mayBeRenamed(v, d): // the evidence may be about another table, so d stays whole
			d.Run = notFoundAgain
		case shown == partlyMended:
			d = withoutMended(v.Run, d)
		case shown == obsolete:
			continue
		}
		if len(d.Sides) > 1 { // a single side disagrees with nobody
			standing = append(standing, d)
		}
	}
	v.Differences = standing
}

// evidence is what a finished run shows about a recorded difference.
type evidence int

const (
	notDisproved evidence = iota // the run has found it, or has not looked at enough to change it
	partlyMended                 // the drifted servers that the run compared agree with a sound one again
	obsolete                     // the servers agree, or the run has entered how they differ now
)

// evidenceOn weighs the finished run against d. A run proves nothing about a server that it has skipped.
func evidenceOn(v *fsm.Verification, d fsm.Difference) evidence {
	if d.Run == v.Run.ID || !comparedObject(v, d) {
		return notDisproved
	}
	if comparedAll(v.Run, servers(d)) {
		return obsolete
	}
	if foundInObject(v, d) {
		return notDisproved // the run's own entry cannot replace d, because it lacks the skipped servers
	}

	// Some of d's servers were skipped, and all the others agree. A skipped server is taken to agree still with its side, but
	// a drifted one must be compared itself.
	sideSkipped := slices.ContainsFunc(d.Sides, func(side fsm.Side) bool { return !comparedAny(v.Run, side.Servers) })
	if !sideSkipped && comparedAll(v.Run, d.Drifted) {
		return obsolete
	}
	sound := slices.DeleteFunc(servers(d), func(address string) bool { return slices.Contains(d.Drifted, address) })
	if comparedAny(v.Run, sound) && comparedAny(v.Run, d.Drifted) {
		return partlyMended
	}
	return notDisproved
}

func comparedAll(r fsm.VerifyRun, addresses []string) bool {
	return !slices.ContainsFunc(addresses, r.Skips)
}

func comparedAny(r fsm.VerifyRun, addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool { return !r.Skips(address) })
}

// comparedObject reports whether the finished run has compared all of d's object.
func comparedObject(v *fsm.Verification, d fsm.Difference) bool {
	r := v.Run
	if unnamed(d) {
		return r.Whole() && len(r.Uncompared) == 0
	}
	includesObject := func(name string) bool { return includes(name, d) }
	omitted := slices.ContainsFunc(r.Uncompared, func(o fsm.Omission) bool { return includesObject(o.Name) })
	switch {
	case omitted, r.Truncated: // a truncated list of omissions may lack the object
		return false
	case r.Nontransactional: // such a run counts only for the rows of tables without transactions
		return d.Kind == api.DifferentRows && slices.Contains(v.Nontransactional, d.Table)
	default:
		return r.Whole() || slices.ContainsFunc(r.Only, includesObject)
	}
}

// includes reports whether a name is that of d's object, or of its database.
func includes(name string, d fsm.Difference) bool {
	return d.Table == name || strings.HasPrefix(d.Table, name+".")
}

// foundInObject reports whether the finished run has found a difference that is, or may be, in d's object.
func foundInObject(v *fsm.Verification, d fsm.Difference) bool {
	return slices.ContainsFunc(v.Differences, func(found fsm.Difference) bool {
		return found.Run == v.Run.ID && (sameObject(found, d) || unnamed(found) || unnamed(d))
	})
}

// unnamed reports whether the record had no room for the name of d's object. It may then be any object.
func unnamed(d fsm.Difference) bool { return d.Table == "" }

// withoutMended takes the drifted servers that the run has compared out of a partlyMended difference.
func withoutMended(r fsm.VerifyRun, d fsm.Difference) fsm.Difference {
	return d.Without(func(address string) bool { return slices.Contains(d.Drifted, address) && !r.Skips(address) })
}

// amongMembers takes the servers that have left the host group out of d.
func amongMembers(d fsm.Difference, g *fsm.HostGroup) fsm.Difference {
	return d.Without(func(address string) bool { return !slices.Contains(g.Datasources, address) })
}
