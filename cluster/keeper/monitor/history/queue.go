package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Cursor is a place in the order of arrival. It means the same on every keeper. Zero is the beginning.
type Cursor uint64

// Time returns when the values at the cursor arrived. The zero cursor has the zero time.
func (c Cursor) Time() time.Time {
	if c == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(c)).UTC()
}

// Batch holds the values between two cursors.
type Batch struct {
	// Values are sorted by item and time. A value that was appended twice can come again in a later batch.
	Values []Value
	Next   Cursor
	// Lost means that retention on some keeper has passed the cursor, so values may be missing.
	Lost bool
	// Skew is how far this keeper's clock is behind the clocks of the majority.
	Skew time.Duration
}

// Next waits for blocks after a cursor, and returns their values. No later append is acknowledged below the batch's Next.
// The batch is empty if its blocks have expired or hold only log positions.
func (s *Store) Next(ctx context.Context, after Cursor) (Batch, error) {
	last, err := s.settled(ctx, uint64(after))
	if err != nil {
		return Batch{}, err
	}
	rs := ask(ctx, s.group, callTimeout, api.HistoryFetch, fetchRequest{stamps{uint64(after) + 1, last}, true}, covering[page])
	if !covering(rs) {
		return Batch{}, cmp.Or(ctx.Err(), rs.failure())
	}
	batch := Batch{Next: Cursor(last), Skew: s.clock.now().Sub(s.cfg.now())}
	var blocks []block
	for _, p := range rs.answers() {
		more, err := parseBlocks(p.Blocks)
		if err != nil {
			return Batch{}, fmt.Errorf("%s: %w", api.HistoryFetch, err)
		}
		blocks, batch.Next = append(blocks, more...), min(batch.Next, Cursor(p.Last))
		batch.Lost = batch.Lost || after != 0 && Cursor(p.Dropped) > after
	}
	batch.Values, err = union(slices.DeleteFunc(blocks, func(b block) bool { return Cursor(b.stamp) > batch.Next }))
	return batch, err
}

// settled waits for a stamp above after, up to which appends have had time to finish.
// A fence at a younger stamp would be safe too, but would make those appends start again.
func (s *Store) settled(ctx context.Context, after uint64) (uint64, error) {
	for {
		m, err := s.highest(ctx)
		if err != nil || m.Fence > after {
			return m.Fence, err
		}
		if !wait.Sleep(ctx, s.cfg.Round/2) || m.Newest > after {
			return m.Newest, ctx.Err()
		}
	}
}

func union(blocks []block) (values []Value, err error) {
	slices.SortFunc(blocks, func(a, b block) int { return cmp.Compare(a.stamp, b.stamp) })
	for _, b := range slices.CompactFunc(blocks, func(a, b block) bool { return slices.Equal(a.body, b.body) }) {
		if err := decode(b.body, func(v Value) { values = append(values, v) }); err != nil {
			return nil, fmt.Errorf("%s: %w", api.HistoryFetch, err)
		}
	}
	return distinct(slices.DeleteFunc(values, positionOnly)), nil
}

// highest returns the highest Newest, Fence and Cursor of a majority.
func (s *Store) highest(ctx context.Context) (m fileState, err error) {
	rs := ask(ctx, s.group, callTimeout, api.HistoryMarks, marksRequest{}, covering[report])
	if !covering(rs) {
		return m, cmp.Or(ctx.Err(), rs.failure())
	}
	for _, r := range rs.answers() {
		m.Newest, m.Fence, m.Cursor = max(m.Newest, r.Newest), max(m.Fence, r.Fence), max(m.Cursor, r.Cursor)
	}
	return m, nil
}

// Cursor returns the highest cursor that any keeper has saved.
func (s *Store) Cursor(ctx context.Context) (Cursor, error) {
	m, err := s.highest(ctx)
	return Cursor(m.Cursor), err
}

// SaveCursor syncs a cursor on a majority. The saved cursor never moves back.
func (s *Store) SaveCursor(ctx context.Context, c Cursor) error {
	if rs := ask(ctx, s.group, callTimeout, api.HistoryMarks, marksRequest{Cursor: uint64(c)}, replies[report].quorate); !rs.quorate() {
		return cmp.Or(ctx.Err(), rs.failure())
	}
	return nil
}
