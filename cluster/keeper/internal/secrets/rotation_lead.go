package secrets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// roundEvery also separates two steps, so that a login that has read the old password ends before the server discards it.
	roundEvery = 500 * time.Millisecond
	retryAfter = 2 * time.Second
)

// waiting is why hosts lack a step.
type waiting struct {
	rotation rotation
	reasons  []string
	since    time.Time
}

// attempt is the last order to a host.
type attempt struct {
	life string
	err  error
	at   time.Time
}

// driver is one term's memory of the present step. A new leader repeats that step.
type driver struct {
	*Store
	step     rotation
	attempts sync.Map // of attempt, by the host's name
}

// drive takes an open rotation to its end, and afterwards gives the passwords to each host that starts.
func (s *Store) drive(ctx context.Context) {
	defer s.waiting.Store(nil)
	d := &driver{Store: s}
	for wait.Sleep(ctx, roundEvery) {
		reasons, err := d.round(ctx)
		if err != nil {
			reasons = append(reasons, "the keepers: "+err.Error())
		}
		now := &waiting{d.step, reasons, time.Now()}
		if before := s.waiting.Load(); before != nil && len(before.reasons) > 0 {
			now.since = before.since
		}
		s.waiting.Store(now)
		if err != nil {
			wait.Sleep(ctx, retryAfter)
		}
	}
}

func (d *driver) round(ctx context.Context) (reasons []string, _ error) {
	state := d.env.Store.State()
	r, err := d.rotation(state)
	if err != nil {
		return nil, err
	}
	if r != d.step {
		d.step = r
		d.attempts.Clear()
	}
	switch closed := d.env.Trust.Mode() == api.TrustClosed; {
	case d.newestInUse(state) > r.Generation: // restored keepers lack the passwords in use, and a rotation needs no old one
		return nil, d.begin(ctx, state, r)
	case r.open() && !closed:
		return nil, errors.New("they send passwords only in a closed fleet: run `zeroctl trust close`")
	case r.Generation == 0 || !closed:
		return nil, nil
	case r.open():
		if err := d.prepare(ctx, state, r); err != nil {
			return nil, err
		}
	}
	if err := d.deliver(ctx); err != nil {
		return nil, err
	}
	complete := true
	for _, h := range d.hosts(state, r) {
		if h.optional {
			continue
		}
		last, tried := d.last(h)
		if h.obstacle != nil {
			last.err = h.obstacle
		}
		complete = complete && tried && last.err == nil
		passive := h.obstacle != nil || h.down || errors.Is(last.err, errTooOld) // between rotations, other findings report its troubles
		if last.err != nil && (r.open() || !passive) {
			reasons = append(reasons, fmt.Sprintf("%s: %v", h.name, last.err))
		}
	}
	if complete && r.open() {
		return nil, d.advance(ctx, state, r)
	}
	return reasons, nil
}

func (d *driver) last(h host) (_ attempt, tried bool) {
	stored, _ := d.attempts.Load(h.name)
	if last, ok := stored.(attempt); ok && last.life == h.life {
		return last, true
	}
	return attempt{}, false
}

func (d *driver) due(h host) bool {
	last, tried := d.last(h)
	return h.obstacle == nil && (!tried || last.err != nil && time.Since(last.at) >= retryAfter)
}

// deliver sends the step to the hosts that lack it.
func (d *driver) deliver(ctx context.Context) error {
	if !slices.ContainsFunc(d.hosts(d.env.Store.State(), d.step), d.due) {
		return nil
	}
	state, err := d.env.Store.Linearizable(ctx)
	if err != nil {
		return err
	}
	if now, err := d.rotation(state); err != nil || now != d.step {
		return err
	}
	queues := map[string][]host{}
	for _, h := range d.hosts(state, d.step) {
		queues[h.queue] = append(queues[h.queue], h)
	}
	var orders sync.WaitGroup
	for _, queue := range queues {
		orders.Go(func() { d.serve(ctx, queue) })
	}
	orders.Wait()
	return nil
}

// serve stops at a host that has not taken the step, because that replica may not acknowledge now.
func (d *driver) serve(ctx context.Context, queue []host) {
	if slices.ContainsFunc(queue, func(h host) bool { return h.obstacle != nil }) {
		return
	}
	for _, h := range queue {
		if d.due(h) {
			err := h.order(ctx)
			d.attempts.Store(h.name, attempt{h.life, err, time.Now()})
		}
		if last, _ := d.last(h); last.err != nil {
			return
		}
	}
}
