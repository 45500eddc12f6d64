package history

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxSearches = 4                    // at once on one keeper
	searchSlice = 2 * time.Millisecond // a search holds the file this long, and then rests as long
	answerBytes = 2 << 20              // weight of the values in one answer
)

// stamped is a value with the stamp of its block.
type stamped struct {
	Value
	Stamp uint64 `json:"stamp"`
}

// query asks for an item's newest values, or for the log positions of several items.
type query struct {
	Item      uint64   `json:"itemid"`
	From      int64    `json:"from"` // Unix nanoseconds
	Before    int64    `json:"before"`
	Limit     int      `json:"limit"`
	Positions []uint64 `json:"positions,omitempty"`
}

func (q *query) normalize() error {
	if q.Limit = cmp.Or(q.Limit, api.MaxHistoryPage); q.Limit < 0 || q.Limit > api.MaxHistoryPage {
		return api.Errorf(api.BadRequest, "limit %d: want 1 to %d", q.Limit, api.MaxHistoryPage)
	}
	if len(q.Positions) > api.MaxHistoryPage {
		return api.Errorf(api.BadRequest, "%d items: want at most %d", len(q.Positions), api.MaxHistoryPage)
	}
	return nil
}

func (q *query) overlaps(c clocks) bool {
	return int64(c.low)*1e9 < q.Before && (int64(c.high)+1)*1e9 > q.From
}

// found is one keeper's answer to a query, newest first.
type found struct {
	completeness
	Values []stamped `json:"values"`
	More   bool      `json:"more"`
}

// search walks from the newest block to the oldest. Once the answer is full, From rises and excludes most blocks.
type search struct {
	query
	found
	weight int    // of Values
	below  []byte // the remaining blocks have lower ids; nil at the end
}

func (r *replica) find(ctx context.Context, q query) (found, error) {
	s := search{query: q, below: key(maxStamp)}
	if err := s.normalize(); err != nil {
		return found{}, err
	}
	if len(q.Positions) > 0 {
		err := r.view(ctx, s.positions)
		return s.found, err
	}
	select {
	case r.searches <- struct{}{}:
		defer func() { <-r.searches }()
	case <-ctx.Done():
		return found{}, ctx.Err()
	}
	for s.Complete = true; ; {
		if err := r.view(ctx, s.advance); err != nil || s.below == nil {
			s.cut()
			return s.found, err
		}
		if !wait.Sleep(ctx, searchSlice*time.Duration(len(r.searches))) {
			return found{}, ctx.Err()
		}
	}
}

func (s *search) positions(t *tables) error {
	s.Complete = t.Complete
	for _, item := range s.Positions {
		var p stamped
		if err := t.positions.getJSON(key(item), &p); err != nil {
			return err
		}
		if p.Stamp != 0 {
			s.Values = append(s.Values, p)
		}
	}
	return nil
}

// advance searches for one slice of time.
func (s *search) advance(t *tables) error {
	s.Complete = s.Complete && t.Complete
	for began := time.Now(); time.Since(began) < searchSlice; {
		id, row := t.heads.before(s.below)
		s.below = slices.Clone(id)
		if id == nil {
			return nil
		}
		h, err := checked(id, row)
		if err != nil {
			return err
		}
		switch {
		case !s.overlaps(clocksOf(h)):
			err = s.skipSpan(t, key(order.Uint64(id)&^spanMask))
		case head(h).has(s.Item):
			err = s.take(t, id, h)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// skipSpan passes the rest of a span that has no value in the period.
func (s *search) skipSpan(t *tables, start []byte) error {
	span, err := t.spans.get(start)
	if err == nil && !s.overlaps(clocksOf(span)) {
		s.below = start
	}
	return err
}

func (s *search) take(t *tables, id []byte, h head) error {
	body, err := t.body(id, h)
	if err != nil {
		return err
	}
	err = decode(body, func(v Value) {
		if v.Item != s.Item || nanos(v) < s.From || nanos(v) >= s.Before || positionOnly(v) {
			return
		}
		v.Value = strings.Clone(v.Value)
		if v.Log != nil { // the texts would keep the whole body in memory
			v.Log.Source = strings.Clone(v.Log.Source)
		}
		s.Values, s.weight = append(s.Values, stamped{v, order.Uint64(id)}), s.weight+weight(v)
	})
	if len(s.Values) > s.Limit*5/4 || s.weight > 2*answerBytes {
		s.cut()
	}
	return err
}

// cut keeps the newest values that fit into an answer. Of two values with one key, the first to arrive stays.
func (s *search) cut() {
	slices.SortFunc(s.Values, func(a, b stamped) int {
		return cmp.Or(cmp.Compare(nanos(b.Value), nanos(a.Value)), cmp.Compare(a.Stamp, b.Stamp))
	})
	s.Values = slices.CompactFunc(s.Values, func(a, b stamped) bool { return nanos(a.Value) == nanos(b.Value) })
	s.weight = 0
	for i, v := range s.Values {
		if i > 0 && (i == s.Limit || s.weight >= answerBytes || nanos(v.Value) < s.From) {
			s.Values, s.More, s.From = s.Values[:i], true, nanos(s.Values[i-1].Value)
			return
		}
		s.weight += weight(v.Value)
	}
}
