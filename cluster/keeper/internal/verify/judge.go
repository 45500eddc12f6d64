package verify

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

const (
	maxText = 512 // bytes of an agent's text in the record
	// namedDifferences leaves room in the record for the differences in further objects, which are kept without names.
	namedDifferences = fsm.MaxVerifyItems - 16
	// clonedTogether is the time within which two clones count as copies of the same rows, as those of an installation are.
	clonedTogether = time.Hour
)

func short(text string) string { return clip.Marked(text, maxText) }

// judge gives a reported difference its verdict.
func judge(reported api.DataDifference, primary string, copies []fsm.Copy) fsm.Difference {
	d := fsm.Difference{
		Kind: short(reported.Kind), Table: short(reported.Table), Key: short(reported.Key), Detail: short(reported.Detail),
		From: short(reported.From), To: short(reported.To), Harmless: reported.Harmless,
	}
	for _, servers := range reported.Sides {
		d.Sides = append(d.Sides, fsm.Side{Servers: slices.Sorted(slices.Values(servers)), Absent: slices.Contains(reported.Absent, servers[0])})
	}
	slices.SortFunc(d.Sides, func(a, b fsm.Side) int { return slices.Compare(a.Servers, b.Servers) })
	switch winner := majority(d, copies); {
	case winner == d.SideOf(primary):
		d.Drifted = slices.DeleteFunc(servers(d), func(address string) bool { return d.SideOf(address) == winner })
	case winner >= 0:
		d.Odd = primary
	}
	return d
}

// withClones puts the servers that were cloned from a drifted one during a run on its side. The run leaves them out, and a
// crashed server is a donor before all of its tables are compared. copies has the oldest first.
func withClones(d fsm.Difference, copies []fsm.Copy, r fsm.VerifyRun) fsm.Difference {
	for _, c := range copies {
		if c.At > r.Started && d.SideOf(c.Address) < 0 && slices.Contains(d.Drifted, c.Donor) {
			side := &d.Sides[d.SideOf(c.Donor)]
			side.Servers = union(side.Servers, []string{c.Address})
			d.Drifted = append(d.Drifted, c.Address)
		}
	}
	return d
}

func servers(d fsm.Difference) (all []string) {
	for _, side := range d.Sides {
		all = append(all, side.Servers...)
	}
	return all
}

// undecided reports whether servers that have not drifted disagree with each other.
func undecided(d fsm.Difference) bool {
	return len(d.Without(func(address string) bool { return slices.Contains(d.Drifted, address) }).Sides) > 1
}

// majority returns the side with more than half of the independent votes, or -1.
func majority(d fsm.Difference, copies []fsm.Copy) int {
	votes, total := make([]int, len(d.Sides)), 0
	for i, side := range d.Sides {
		origins := map[string]bool{}
		for _, address := range side.Servers {
			origins[origin(d, address, copies)] = true
		}
		votes[i], total = len(origins), total+len(origins)
	}
	return slices.IndexFunc(votes, func(n int) bool { return 2*n > total })
}

// origin returns the server from which address may have inherited its side of a difference.
func origin(d fsm.Difference, address string, copies []fsm.Copy) string {
	side := d.SideOf(address)
	disagrees := func(other string) bool { return d.SideOf(other) >= 0 && d.SideOf(other) != side }
	for range copies {
		i := slices.IndexFunc(copies, func(c fsm.Copy) bool { return c.Address == address })
		if i < 0 || disagrees(copies[i].Donor) {
			break
		}
		// A later clone of either server would have inherited the same rows. If it disagrees, the difference is newer.
		if slices.ContainsFunc(copies, func(later fsm.Copy) bool {
			return later.At > copies[i].At-int64(clonedTogether) && disagrees(later.Address) && (later.Donor == address || later.Donor == copies[i].Donor)
		}) {
			break
		}
		address = copies[i].Donor
	}
	return address
}

func sameObject(a, b fsm.Difference) bool { return a.Kind == b.Kind && a.Table == b.Table }

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// stillDrifted returns the servers that an earlier majority outvoted, and that agree with none of that majority in d. A promotion
// or a missing voter therefore ends no drift.
func stillDrifted(earlier, d fsm.Difference) []string {
	return slices.DeleteFunc(slices.Clone(earlier.Drifted), func(address string) bool {
		side := d.SideOf(address)
		return side < 0 || slices.ContainsFunc(d.Sides[side].Servers, func(other string) bool {
			return earlier.SideOf(other) >= 0 && !slices.Contains(earlier.Drifted, other)
		})
	})
}

// addDifference enters a difference of the open run. It reports whether that is more than a wider range of a known one.
func addDifference(v *fsm.Verification, d fsm.Difference) (news bool) {
	d.Run = v.Run.ID
	for _, earlier := range v.Differences {
		if sameObject(earlier, d) {
			d.Drifted = union(d.Drifted, stillDrifted(earlier, d))
			d.Crashed = earlier.Crashed // what was known before a crash is not its effect, and its effect stays one
		}
	}
	alike := func(o fsm.Difference) bool {
		return sameObject(o, d) && slices.EqualFunc(o.Sides, d.Sides, func(a, b fsm.Side) bool { return slices.Equal(a.Servers, b.Servers) })
	}
	list := slices.Clone(v.Differences)
	if len(list) >= namedDifferences && !slices.ContainsFunc(list, alike) {
		d.Harmless = d.Harmless || d.Kind != api.DifferentRows && d.Kind != api.DifferentTable
		d.Kind, d.Table, d.Key, d.From, d.To, d.Detail = "", "", "", "", "", ""
	}
	switch i := slices.IndexFunc(list, alike); {
	case i >= 0:
		known := list[i]
		d.Drifted = union(d.Drifted, known.Drifted)
		if known.Run == d.Run {
			d.From, d.Harmless = cmp.Or(known.From, d.From), d.Harmless && known.Harmless
			for i, side := range known.Sides {
				d.Sides[i].Absent = d.Sides[i].Absent && side.Absent
			}
		}
		sameLoss := d.Harmless == known.Harmless && slices.EqualFunc(d.Sides, known.Sides, func(a, b fsm.Side) bool { return a.Absent == b.Absent })
		d.Found, news = known.Found, len(d.Drifted) > len(known.Drifted) || !sameLoss
		list[i] = d
	case len(list) < fsm.MaxVerifyItems:
		list, news = append(list, d), true
	default: // the record is full, but no drift may be lost
		last := &list[len(list)-1]
		drifted := union(last.Drifted, d.Drifted)
		news = len(drifted) > len(last.Drifted)
		*last = fsm.Difference{Sides: eachAlone(union(servers(*last), servers(d))), Drifted: drifted, Run: d.Run, Found: last.Found,
			Harmless: last.Harmless && d.Harmless}
	}
	v.Differences = list
	return news
}

// eachAlone returns sides that claim no agreement.
func eachAlone(addresses []string) (sides []fsm.Side) {
	for _, address := range addresses {
		sides = append(sides, fsm.Side{Servers: []string{address}})
	}
	return sides
}

// finish ends a run that has reached its last table.
func finish(v *fsm.Verification, g *fsm.HostGroup, now int64) {
	r := &v.Run
	r.State, r.Ended, r.Cursor, r.Table = fsm.TaskDone, now, "", ""
	keepStandingDifferences(v, g)
	if !r.Whole() {
		amendFull(v)
	}
	if len(r.Only) > 0 {
		return
	}
	v.Failure = ""
	noteStarts(v, g, slices.DeleteFunc(slices.Clone(r.Servers), func(s fsm.ServerStart) bool { return r.Skips(s.Address) }))
	if !r.Whole() {
		return
	}
	v.Full = *r
	v.Attempted = now
	if missedServers(*r) {
		return
	}
	v.Complete = now
	if !slices.ContainsFunc(v.Differences, undecided) {
		v.Copies = nil // what differs from now on was not inherited
	}
}

// missedServers reports whether a run has left out a server that should have the group's data.
func missedServers(r fsm.VerifyRun) bool {
	return slices.ContainsFunc(r.Skipped, func(o fsm.Omission) bool { return !o.Chosen })
}
