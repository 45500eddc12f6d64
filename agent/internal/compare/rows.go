package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	rereads   = 3   // of unequal rows, before any lock
	maxPoints = 500 // in one condition
)

var errVolatile = errors.New("its rows differ, which does not count because a restart or a clone empties a MEMORY table")

// walk compares the rows of one table.
type walk struct {
	*slice
	table   *table
	servers []*server // those with the primary's shape, the primary first
	guide   *server   // gives the chunks' borders
}

// run compares chunks until the table or the slice ends.
func (w *walk) run(ctx context.Context) error {
	t, at := w.table, &w.at
	if id := digest(t.key); at.Key != id || !t.key.fits(at.After) {
		at.Key, at.After, at.Size = id, "", firstChunk
	}
	w.guide = w.servers[0]
	for chunks := 0; ; chunks++ {
		if w.unlogged != nil && chunks == lookChunks {
			w.answer.Unfinished = append(w.answer.Unfinished, at.Object.String())
			return nil
		}
		upTo, err := t.border(ctx, w.guide, at.After, at.Size)
		if err == nil {
			err = w.chunk(ctx, upTo)
		}
		switch {
		case endsSlice(err):
			return err
		case errors.Is(err, errCrowded) || isOneOf(err, timedOut):
			if !t.keyed() || at.Size == 1 {
				return t.tooSlow()
			}
			at.Size = max(1, at.Size/8)
			continue
		case errors.Is(err, errBusy):
			w.uncompared(fmt.Errorf("some rows were unequal, and could not be read at one point of history: %w", err))
		case errors.Is(err, errLongJSON):
			w.uncompared(err)
		case err != nil:
			return err
		}
		at.After = upTo
		if upTo == "" {
			return nil
		}
		if w.unlogged != nil { // lookChunks counts within one slice
			continue
		}
		if err := w.rest(ctx); err != nil {
			return err
		}
	}
}

// chunk compares the rows from the cursor up to a point.
func (w *walk) chunk(ctx context.Context, upTo point) error {
	where, began := w.table.key.between(w.at.After, upTo), time.Now()
	sums, err := onAll(w.servers, func(s *server) (sum, error) {
		all, err := w.table.sum(ctx, s, where)
		if isOneOf(err, timedOut) {
			all.Rows = maxListed + 1
		}
		return all, err
	})
	took := time.Since(began)
	// A server may have far more rows in a range than the one that gave its border.
	most := slices.MaxFunc(sums, func(a, b sum) int { return cmp.Compare(a.Rows, b.Rows) })
	w.guide = w.servers[slices.Index(sums, most)]
	if err == nil && !allEqual(sums) {
		err = w.examine(ctx, where)
	}
	if err == nil {
		w.at.Rows, w.at.Size = w.at.Rows+int64(sums[0].Rows), nextSize(w.at.Size, took)
	}
	return err
}

// suspects are points at which the servers disagree in the same way, in the order of the key.
type suspects struct {
	sides  [][]string
	absent []string // the servers without these rows
	detail string
	points []point
}

func (s suspects) like(other suspects) bool {
	return s.detail == other.detail && slices.EqualFunc(s.sides, other.sides, slices.Equal)
}

// unequal returns where the listings differ, among the given points or, for nil, among all.
func (w *walk) unequal(lists []listing, among []point) (groups []suspects) {
	wanted := map[point]bool{}
	for _, p := range among {
		wanted[p] = true
	}
	sums := make([]sum, len(lists))
	for n, l := range lists {
		for _, p := range l.order {
			for i := range lists {
				sums[i] = lists[i].sums[p]
			}
			if allEqual(sums) || among != nil && !wanted[p] || slices.IndexFunc(sums, func(s sum) bool { return s.Rows > 0 }) != n {
				continue
			}
			found := suspects{sides: sidesOf(w.servers, sums)}
			found.absent, found.detail = w.detail(sums)
			i := slices.IndexFunc(groups, found.like)
			if i < 0 {
				i, groups = len(groups), append(groups, found)
			}
			groups[i].points = append(groups[i].points, p)
		}
	}
	return groups
}

func (w *walk) detail(sums []sum) (lacking []string, _ string) {
	for i, s := range sums {
		if s.Rows == 0 {
			lacking = append(lacking, w.servers[i].address)
		}
	}
	switch {
	case len(lacking) > 0:
		return lacking, "rows are absent on " + strings.Join(lacking, ", ")
	case slices.ContainsFunc(sums, func(s sum) bool { return s.Rows != sums[0].Rows }):
		return nil, "the number of rows differs"
	}
	return nil, "values differ"
}

// examine finds the rows that make a chunk unequal. Most are in transit, and are equal when they are read again.
func (w *walk) examine(ctx context.Context, where string) error {
	var groups []suspects
	var points []point
	for n, began := 0, time.Now(); n < rereads && time.Since(began) < lagLimit; n++ {
		lists, err := abreast(ctx, w.servers, lagLimit, func(s *server) (listing, error) { return w.table.list(ctx, s, where) })
		if err != nil {
			return err
		}
		if groups, points = w.unequal(lists, points), nil; len(groups) == 0 {
			return nil
		}
		for _, g := range groups {
			points = append(points, g.points...)
		}
		if w.table.keyed() && len(points) <= maxPoints {
			where = w.table.key.at(points...)
		}
	}
	if !w.table.locksRows() {
		_, err := w.confirm(ctx, where, points)
		return err
	}
	var busy error
	for _, g := range groups {
		if err := w.confirmEnds(ctx, g); errors.Is(err, errBusy) && !endsSlice(err) {
			busy = err
		} else if err != nil {
			return err
		}
	}
	return busy
}

// confirmEnds confirms the first and the last point that really differ. Those between them lie in the reported range, and need no lock.
func (w *walk) confirmEnds(ctx context.Context, g suspects) error {
	for range 2 {
		for len(g.points) > 0 {
			found, err := w.confirm(ctx, w.table.key.at(g.points[0]), g.points[:1])
			if err != nil {
				return err
			}
			g.points = g.points[1:]
			if slices.ContainsFunc(found, g.like) {
				break
			}
		}
		slices.Reverse(g.points)
	}
	return nil
}

// confirm reports the points that differ at one point of history.
func (w *walk) confirm(ctx context.Context, where string, points []point) ([]suspects, error) {
	lists, err := w.listStill(ctx, where)
	if err != nil {
		return nil, err
	}
	found := w.unequal(lists, points)
	if len(found) == 0 {
		return nil, nil
	}
	// The kind of lock was chosen for the engine and the key.
	if now, err := w.servers[0].describe(ctx, w.at.Object); err != nil || now.shape() != w.table.shape() {
		return nil, cmp.Or(err, errChanging)
	}
	if w.table.engine == "memory" {
		return nil, errVolatile
	}
	for _, g := range found {
		k := w.table.key
		w.differs(api.DataDifference{
			Kind: api.DifferentRows, Key: k.names(), From: k.show(g.points[0]), To: k.show(g.points[len(g.points)-1]),
			Sides: g.sides, Detail: g.detail, Absent: g.absent, Harmless: w.table.holdsChecksums(),
		})
	}
	return found, nil
}
