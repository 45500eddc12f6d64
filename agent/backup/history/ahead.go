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
	route *route
	until time.Time // zero: no limit

	from    Tree // has only the archive that reads ahead
	guessed map[*backup.Segment]bool
	used    int // reads since the guess
	stop    func()
}

// read is Tree.read for the piece that the route has just yielded at pos.
func (r *readAhead) read(ctx context.Context, p piece, pos mysql.GTIDPos, step func(*binlog.Reader) error) error {
	if !r.guessed[p.Segment] {
		r.close()
		r.from.archive, r.stop = r.route.tree.archive.ReadAhead(ctx, r.guess(p, pos))
	}
	r.used++
	return r.from.read(ctx, p.Segment, step)
}

func (r *readAhead) guess(p piece, pos mysql.GTIDPos) []backup.Segment {
	limit := cmp.Or(guessGrowth*r.used, firstGuess)
	r.guessed, r.used = map[*backup.Segment]bool{p.Segment: true}, 0
	segments := []backup.Segment{*p.Segment}
	for _, pieces := range [][]piece{r.route.near, r.route.ahead} {
		for _, next := range pieces {
			if next.Server != p.Server || !r.route.continues(next, pos) {
				continue
			}
			if next.Folded() || len(segments) == limit || !r.until.IsZero() && next.FirstTime.After(r.until) {
				return segments
			}
			r.guessed[next.Segment] = true
			segments = append(segments, *next.Segment)
		}
	}
	return segments
}

func (r *readAhead) close() {
	if r.stop != nil {
		r.stop()
	}
}
