package check

import (
	"cmp"
	"slices"
	"time"
)

// DBLook is one direct sample of a server's read_only.
type DBLook struct {
	Server          string        `json:"server"`
	Asked, Answered time.Duration // the server had the value at some moment between
	ReadOnly        bool          `json:"readOnly"`
	// Guarded means that the agent had run long enough to fence. An unguarded server may stay writable, but its writes must not be
	// acknowledged.
	Guarded bool `json:"guarded"`
}

// maxLookGap is the longest gap over which two equal samples imply a constant value.
const maxLookGap = 400 * time.Millisecond

// OnePrimary checks I4. commits is the number of committed switches, or negative if unknown.
//
//   - Acknowledged GTIDs use each sequence number of a domain, or of a UUID, once.
//   - A write that begins after another's acknowledgement has a higher number.
//   - The writer changes at most commits times. So an old primary acknowledges nothing after its successor's first write.
//   - No two guarded servers are writable at the same time.
func OnePrimary(writes []DBWrite, looks []DBLook, commits int) Verdict {
	f := newFinding()
	acked, gtids := acknowledged(f, writes)
	order(f, acked, gtids)
	reigns(f, acked, gtids, commits)
	together(f, looks)
	if len(acked) == 0 {
		f.undecided("no write was acknowledged with its GTID")
	}
	if len(looks) == 0 {
		f.undecided("nobody looked who was writable")
	}
	return f.verdict()
}

// OneWritable is the part of OnePrimary that checks the read_only samples.
func OneWritable(looks []DBLook) Verdict {
	f := newFinding()
	together(f, looks)
	if len(looks) == 0 {
		f.undecided("nobody looked who was writable")
	}
	return f.verdict()
}

// order compares the sequence with real time.
func order(f *finding, acked []DBWrite, gtids []commit) {
	newest := make(map[string]int) // by stream: the highest sequence of all that had returned
	inRealTime(acked, func(i int) {
		if before, ok := newest[gtids[i].stream]; !ok || gtids[i].seq > gtids[before].seq {
			newest[gtids[i].stream] = i
		}
	}, func(i int) {
		if before, ok := newest[gtids[i].stream]; ok && gtids[i].seq <= gtids[before].seq {
			f.problem("%v; and acknowledged before it began: %v", acked[i], acked[before])
		}
	})
}

// reigns checks for repeated sequence numbers and counts the changes of writer.
func reigns(f *finding, acked []DBWrite, gtids []commit, commits int) {
	all := make([]int, len(acked))
	for i := range all {
		all[i] = i
	}
	slices.SortFunc(all, func(a, b int) int {
		return cmp.Or(cmp.Compare(gtids[a].stream, gtids[b].stream), cmp.Compare(gtids[a].seq, gtids[b].seq))
	})
	changes := 0
	for n, i := range all {
		if n == 0 || gtids[all[n-1]].stream != gtids[i].stream {
			continue
		}
		before := all[n-1]
		if gtids[i].seq == gtids[before].seq {
			f.problem("one place in the order for two: %v; %v", acked[before], acked[i])
		}
		if gtids[i].writer != gtids[before].writer {
			changes++
		}
	}
	if len(gtids) > 0 && gtids[0].mysql.IsMySQL() {
		changes = alternations(acked, gtids)
	}
	f.stat("changesOfWriter", changes)
	if commits >= 0 && changes > commits {
		f.problem("the writer of what was acknowledged changed %d times, and a primary was committed %d times", changes, commits)
	}
}

// together looks for two servers that were writable at once.
func together(f *finding, looks []DBLook) {
	type span struct {
		server   string
		from, to time.Duration
	}
	var spans []span
	last := make(map[string]DBLook)
	slices.SortStableFunc(looks, func(a, b DBLook) int { return cmp.Compare(a.Asked, b.Asked) })
	for _, l := range looks {
		before, ok := last[l.Server]
		last[l.Server] = l
		if ok && !before.ReadOnly && !l.ReadOnly && before.Guarded && l.Guarded && l.Answered-before.Asked <= maxLookGap {
			spans = append(spans, span{l.Server, before.Answered, l.Asked})
		}
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	f.stat("looks", len(looks))
	f.stat("writableSpans", len(spans))
	latest := make(map[string]span) // by server: the span that ends last
	for _, s := range spans {
		for _, server := range sorted(latest) {
			if other := latest[server]; server != s.server && other.to > s.from {
				f.problem("%s was writable from %v to %v, and %s from %v to %v", other.server, other.from, other.to, s.server, s.from, s.to)
			}
		}
		if s.to > latest[s.server].to {
			latest[s.server] = s
		}
	}
}
