package history

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const readTimeout = 30 * time.Second

// Read returns an item's newest values in a period, from a majority of the keepers.
// Without a majority it returns what it found, and sets Partial.
func (s *Store) Read(ctx context.Context, req api.HistoryReadRequest) (api.HistoryReadAnswer, error) {
	answer := api.HistoryReadAnswer{Values: []Value{}}
	all := search{query: query{Item: req.Item, From: bound(req.From, 0), Before: bound(req.Before, math.MaxInt64), Limit: req.Limit}}
	if err := all.normalize(); err != nil {
		return answer, err
	}
	timeout := readTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)*3/4) // leaves time for a partial answer
	}
	rs := ask(ctx, s.group, timeout, api.HistoryFind, all.query, covering[found])
	if len(rs.answers()) == 0 {
		return answer, api.Errorf(api.StoreGet, "%v", rs.failure())
	}
	if !covering(rs) {
		answer.Partial = rs.failure().Error()
	}
	for _, f := range rs.answers() {
		all.Values = append(all.Values, f.Values...)
		if f.More && len(f.Values) > 0 { // the union could have gaps below the end of this answer
			all.More, all.From = true, max(all.From, nanos(f.Values[len(f.Values)-1].Value))
		}
	}
	all.cut()
	for _, v := range slices.Backward(all.Values) {
		answer.Values = append(answer.Values, v.Value)
	}
	answer.More = all.More
	return answer, nil
}

// bound converts any time to Unix nanoseconds within the range of the clocks.
func bound(t time.Time, ifZero int64) int64 {
	if t.IsZero() {
		return ifZero
	}
	return min(max(t.Unix(), -1), math.MaxUint32+1)*1e9 + int64(t.Nanosecond())
}

// Positions returns the newest log position of each item that has one. Positions outlive retention.
func (s *Store) Positions(ctx context.Context, items []uint64) (map[uint64]api.HistoryLog, error) {
	var all []stamped
	for chunk := range slices.Chunk(items, api.MaxHistoryPage) {
		rs := ask(ctx, s.group, callTimeout, api.HistoryFind, query{Positions: chunk}, covering[found])
		if !rs.quorate() { // an incomplete majority will do: an old position only repeats lines
			return nil, rs.failure()
		}
		for _, f := range rs.answers() {
			all = append(all, f.Values...)
		}
	}
	slices.SortFunc(all, func(a, b stamped) int { return cmp.Compare(a.Stamp, b.Stamp) })
	positions := make(map[uint64]api.HistoryLog)
	for _, v := range all {
		if v.Log != nil {
			positions[v.Item] = *v.Log
		}
	}
	return positions, nil
}
