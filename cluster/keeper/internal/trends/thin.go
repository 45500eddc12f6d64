package trends

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// stepBytes is what one longStep may add to the long file. The other third of the file is for its tree and its free pages.
const stepBytes = longBytes * 2 / 3 / int64(api.TrendsKept/time.Second/longStep)

// periodFor returns the seconds that rows of that size must cover, so that the long file holds 14 days of any fleet.
func periodFor(size int64) int64 { return (size/stepBytes + 1) * longStep }

// thin fills the long file from the recent one until ctx ends.
func (s *Store) thin(ctx context.Context) {
	for wait.Sleep(ctx, compareEvery/2) {
		if s.used() {
			err := s.thinFromCursor(ctx)
			s.Env.Log.Debug("the recent metrics are not being thinned", "error", err)
		}
	}
}

// thinFromCursor runs until it fails. What the next call reads again changes no maximum.
func (s *Store) thinFromCursor(ctx context.Context) error {
	cursor, err := s.recent.Cursor(ctx)
	if err != nil {
		return err
	}
	var open period
	for {
		batch, err := s.recent.Next(ctx, cursor)
		if err != nil {
			return err
		}
		done, err := open.take(batch.Values)
		if err != nil {
			return err
		}
		if len(done) > 0 {
			if err := s.long.Append(ctx, done); err != nil {
				return err
			}
			if err := s.recent.SaveCursor(ctx, cursor); err != nil { // the rest of this batch is only in memory
				return err
			}
		}
		cursor = batch.Next
	}
}

// period collects the next rows of the long file.
type period struct {
	start, seconds int64
	rows           rows
}

// take adds recent values, and returns the rows of the periods that they end.
func (p *period) take(values []api.HistoryValue) (done []api.HistoryValue, _ error) {
	slices.SortFunc(values, func(a, b api.HistoryValue) int { return cmp.Compare(a.Clock, b.Clock) })
	for _, v := range values {
		if !p.covers(v.Clock) {
			encoded, size, err := p.rows.encode()
			if err != nil {
				return nil, err
			}
			p.seconds = periodFor(size)
			if !p.covers(v.Clock) {
				done = append(done, encoded...)
				*p = period{start: v.Clock, seconds: longStep, rows: rows{}}
			}
		}
		recent, err := parseRow(v)
		if err != nil {
			continue // reads report it, and it must not hold up the rows behind it
		}
		r := p.rows.of(v.Item, recent.start, recent.end())
		for server, figures := range recent.Figures {
			for key, value := range figures {
				r.note(server, key, value)
			}
		}
	}
	return done, nil
}

func (p *period) covers(clock int64) bool {
	return p.rows != nil && clock >= p.start && clock < p.start+p.seconds
}
