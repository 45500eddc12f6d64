package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Errors of [Store.Append] and [Store.Accepting].
var (
	ErrBusy       = errors.New("too many values wait for the history")
	ErrNoMajority = errors.New("the history has no majority of the keepers")
	ErrFull       = errors.New("too many keepers cannot write their history file")
	ErrInvalid    = errors.New("a value's time is out of range")
)

const (
	// partBytes is the weight from which a part takes no further value, and a block no further part.
	// The largest block therefore fits into one frame.
	partBytes   = 192 << 10
	partTimeout = 10 * time.Second
	maxWaiting  = 1024 // calls of Append
	maxPuts     = 16   // unanswered blocks for each keeper
	maxStamps   = 3    // tries for one block
	// stampStep bounds the blocks of a span while the stamps are ahead of the clock.
	stampStep = uint64(100 * time.Microsecond)
)

var errLowStamp = errors.New("the block came too late, or the keepers' clocks differ")

// part is a piece of one call of Append.
type part struct {
	values []Value
	weight int
	done   chan error
}

// Append returns nil when a majority of the voters has synced all values.
// After an error some values may be stored. Appending them again is harmless.
func (s *Store) Append(ctx context.Context, values []Value) (err error) {
	if len(values) == 0 {
		return nil
	}
	defer func(began time.Time) { s.appended(len(values), time.Since(began), err) }(time.Now())
	if i := slices.IndexFunc(values, func(v Value) bool { return !Valid(v) }); i >= 0 {
		return fmt.Errorf("item %d: %w", values[i].Item, ErrInvalid)
	}
	defer s.waiting.Add(-1)
	if s.waiting.Add(1) > maxWaiting {
		return ErrBusy
	}
	for rest := values; len(rest) > 0 && err == nil; {
		p, n := part{done: make(chan error, 1)}, 0
		for ; n < len(rest) && p.weight < partBytes; n++ {
			p.weight += weight(rest[n])
		}
		p.values, rest = slices.Clone(rest[:n]), rest[n:]
		err = s.submit(ctx, p)
	}
	return err
}

func (s *Store) submit(ctx context.Context, p part) error {
	ctx, cancel := context.WithTimeoutCause(ctx, partTimeout, ErrBusy)
	defer cancel()
	select {
	case s.parts <- p:
	case <-ctx.Done():
	}
	select {
	case err := <-p.done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// committer joins the waiting parts into a block, and sends one block at a time.
type committer struct {
	*Store
	last  uint64   // the next stamp exceeds this one
	asked bool     // a majority has answered a request for the time
	slots sync.Map // member id to a channel that counts the unanswered blocks
}

func (c *committer) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-c.parts:
			values, waiters := c.join(first)
			err := c.commit(ctx, encode(values))
			c.refusal.Store(&err)
			for _, done := range waiters {
				done <- err
			}
		}
	}
}

func (c *committer) join(all part) ([]Value, []chan error) {
	waiters := []chan error{all.done}
	for all.weight < partBytes {
		select {
		case p := <-c.parts:
			all.values, all.weight, waiters = append(all.values, p.values...), all.weight+p.weight, append(waiters, p.done)
		default:
			return all.values, waiters
		}
	}
	return all.values, waiters
}

func (c *committer) commit(ctx context.Context, body []byte) error {
	// Without this check, each retry of a sender would leave another copy on a minority.
	if *c.refusal.Load() != nil {
		if err := c.probe(ctx); err != nil {
			return err
		}
	}
	if !c.asked && !c.clock.known() {
		rs := ask(ctx, c.group, callTimeout, api.HistoryMarks, marksRequest{}, c.clock.learn)
		if c.asked = rs.quorate(); !c.asked {
			return rs.failure()
		}
		c.clock.learn(rs)
	}
	for try := 1; ; try++ {
		stamp := max(stampOf(c.clock.now()), max(c.last, c.replica.usage.Load().Newest)+stampStep)
		c.last = stamp
		rs := c.send(ctx, block{stamp, body}.appendTo(nil))
		if rs.quorate() {
			return nil
		}
		for _, r := range rs {
			c.last = max(c.last, r.answer)
		}
		if try == maxStamps || !slices.ContainsFunc(rs, func(r reply[uint64]) bool { return r.err == errLowStamp }) {
			return rs.failure()
		}
	}
}

// send offers a block to all voters. A keeper that is too slow misses the block and copies it later.
// A reply with errLowStamp holds the stamp to exceed.
func (c *committer) send(ctx context.Context, data []byte) replies[uint64] {
	decided := make(chan struct{})
	defer close(decided)
	return gather(ctx, c.group, callTimeout, replies[uint64].quorate, func(ctx context.Context, m api.Member) (uint64, error) {
		stored, _ := c.slots.LoadOrStore(m.ID, make(chan struct{}, maxPuts))
		slots := stored.(chan struct{})
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-decided:
			return 0, ErrBusy
		}
		answer, err := c.group.to(m)(ctx, api.HistoryPut, nil, data)
		switch {
		case err != nil || len(answer.Data) == 0:
			return 0, err
		case len(answer.Data) != 8:
			return 0, api.Errorf(api.DataRead, "%s: the answer is not a stamp", api.HistoryPut)
		}
		return order.Uint64(answer.Data), errLowStamp
	})
}
