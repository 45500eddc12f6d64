package history

import (
	"cmp"
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
)

const (
	firstGuess = 16 // segments
	// guessGrowth bounds a guess by the use of the last one. A route that alternates between replicas wastes little then.
	guessGrowth = 4
)

// readAhead downloads the segments that a route is likely to yield next. It guesses that the route stays with one server's logs.
type readAhead struct {
	route *route    // nil on MySQL, whose reader calls fetch
	until time.Time // zero: no limit
	off   bool      // the reader skips most segments

	from    Tree // has only the archive that reads ahead
	guessed map[*backup.Segment]bool
	used    int // reads since the guess
	stop    func()
}

// read is Tree.read for the piece that the route has just yielded at pos.
func (r *readAhead) read(ctx context.Context, p piece, pos mysql.GTIDPos, step func(*binlog.Reader) error) error {
	return r.fetch(ctx, r.route.tree.archive, p.Segment, func(limit int) []*backup.Segment { return r.guess(p, pos, limit) }, step)
}

// fetch reads a segment. If the last guess lacks it, guess returns at most limit segments, and that one first.
func (r *readAhead) fetch(ctx context.Context, a backup.Archive, s *backup.Segment, guess func(limit int) []*backup.Segment, step func(*binlog.Reader) error) error {
	if r.off {
		r.from.archive = a
	} else if !r.guessed[s] {
		r.close()
		var segments []backup.Segment
		r.guessed = map[*backup.Segment]bool{}
		for _, next := range guess(cmp.Or(guessGrowth*r.used, firstGuess)) {
			r.guessed[next], segments = true, append(segments, *next)
		}
		r.from.archive, r.stop = a.ReadAhead(ctx, segments)
		r.used = 0
	}
	r.used++
	return r.from.read(ctx, s, step)
}

func (r *readAhead) guess(p piece, pos mysql.GTIDPos, limit int) []*backup.Segment {
	segments := []*backup.Segment{p.Segment}
	for _, pieces := range [][]piece{r.route.near, r.route.ahead} {
		for _, next := range pieces {
			if next.Server != p.Server || !r.route.continues(next, pos) {
				continue
			}
			if next.Folded() || len(segments) == limit || !r.until.IsZero() && next.FirstTime.After(r.until) {
				return segments
			}
			segments = append(segments, next.Segment)
		}
	}
	return segments
}

func (r *readAhead) close() {
	if r.stop != nil {
		r.stop()
	}
}
