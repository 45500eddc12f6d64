package history

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// The limits of a credible timestamp.
const (
	ownSkew  = 2 * time.Second // between a server and its agent, which share a host
	hostSkew = 5 * time.Minute // between the primary and a replica's agent
	longest  = time.Hour       // a timestamp is a statement's start, so it precedes earlier commits by the statement's duration
)

// maxWildScans bounds the segments that Load reads only for their timestamps.
const maxWildScans = 32

// ahead reports whether a timestamp is later than the transaction's upload. own means that the writer's agent uploaded it.
func ahead(stamp, archived time.Time, own bool) bool {
	skew := hostSkew
	if own {
		skew = ownSkew
	}
	return !archived.IsZero() && stamp.After(archived.Add(skew))
}

// behind reports whether a timestamp lies too far before that of an earlier transaction.
func behind(stamp, earlier time.Time) bool { return stamp.Before(earlier.Add(-longest)) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// piecesOf returns the pieces without their runs. A floor is the earliest time of the server's previous segment.
func piecesOf(segments []backup.Segment) []piece {
	type end struct{ server, state string }
	pieces, earliest := make([]piece, len(segments)), map[end]time.Time{}
	for i := range segments {
		s := &segments[i]
		if pieces[i] = (piece{Segment: s, before: position(parse(s.Before))}); !s.Incident && !pieces[i].ahead(s.FirstTime) {
			earliest[end{s.Server, s.After}] = s.FirstTime
		}
	}
	for i, p := range pieces {
		if floor := earliest[end{p.Server, p.Before}]; !p.ahead(floor) { // a later history may repeat a state
			pieces[i].floor = floor
		}
	}
	return pieces
}

// worthReading picks the newest segments with a wild timestamp. A manifest has only the earliest and the latest time.
func worthReading(pieces []piece) map[*backup.Segment]bool {
	wild := slices.DeleteFunc(slices.Clone(pieces), func(p piece) bool { return p.Incident || !p.wild() })
	slices.SortStableFunc(wild, func(a, b piece) int { return b.Archived.Compare(a.Archived) })
	picked := map[*backup.Segment]bool{}
	for _, p := range wild[:min(len(wild), maxWildScans)] {
		picked[p.Segment] = true
	}
	return picked
}

func (p piece) ahead(stamp time.Time) bool {
	if !stamp.After(p.Archived) { // spares the parsing
		return false
	}
	last, err := mysql.ParseGTID(p.LastGTID)
	return ahead(stamp, p.Archived, err != nil || last.Server == p.ServerID)
}

func (p piece) credible(stamp time.Time) bool { return !p.ahead(stamp) && !behind(stamp, p.floor) }

// wild reports whether the manifest shows a wild timestamp. Without a floor, the latest time stands in for one.
func (p piece) wild() bool {
	return !p.credible(p.FirstTime) || !p.credible(p.LastTime) || p.floor.IsZero() && behind(p.FirstTime, p.LastTime)
}

// times estimates a run's times from the manifest. The upload stands in for a wild timestamp.
func (p piece) times() (began, written, dated time.Time) {
	began, written = p.Archived, p.Archived
	if p.credible(p.LastTime) {
		began, written, dated = p.LastTime, p.LastTime, p.LastTime
	}
	if p.credible(p.FirstTime) {
		began, dated = p.FirstTime, later(dated, p.FirstTime)
	}
	return began, written, dated
}

// began returns the time of the piece's first transaction.
func (p piece) began() time.Time {
	if len(p.runs) > 0 {
		return p.runs[0].began
	}
	began, _, _ := p.times()
	return began
}

// baseline returns a credible timestamp from about the piece's start, or zero.
func (p piece) baseline() time.Time {
	if len(p.runs) > 0 && !p.runs[0].dated.IsZero() {
		return later(p.floor, p.runs[0].began)
	}
	return p.floor
}
