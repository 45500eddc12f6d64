package compare

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	defaultSliceMS = 5000
	maxReplicas    = 64
	maxOnly        = 1000
	permitInterval = 10 * time.Millisecond
)

// overtime is how long a chunk may go on after the end of its slice.
var overtime = api.CompareGraceMS*time.Millisecond - answerGrace

var errOvertime = errors.New("one of its chunks took too long, because the servers are slow or too many of its rows change constantly")

// Engine serves api.CompareDatasource, one order at a time.
type Engine struct {
	Logins Logins
	// Permit fails unless the agent's server is the order's primary and no switch is open. It is asked throughout a slice.
	Permit func(api.CompareRequest) error

	running atomic.Bool // guards the fields below
	names   *inventory  // of the unfinished comparison
	namesAt string      // its cursor
}

// Compare works through one slice. After api.NotReady the same order may be sent again.
func (e *Engine) Compare(ctx context.Context, r api.CompareRequest) (api.CompareAnswer, error) {
	at, err := parseCursor(r.Cursor)
	if err = cmp.Or(err, validate(r), e.Permit(r)); err != nil {
		return api.CompareAnswer{}, err
	}
	if e.running.Swap(true) {
		return api.CompareAnswer{}, api.Errorf(api.NotReady, "the agent of %s still works on another slice of a comparison", r.Primary)
	}
	defer e.running.Store(false)

	if r.Cursor == "" || r.Cursor != e.namesAt {
		e.names, e.namesAt = newInventory(), r.Cursor
	}
	now, length := time.Now(), time.Duration(cmp.Or(r.SliceMS, defaultSliceMS))*time.Millisecond
	c := &slice{logins: e.Logins, only: r.Only, nontransactional: r.Nontransactional, names: e.names, at: at, locker: &server{address: r.Primary},
		pace: pace{cmp.Or(r.Percent, defaultPercent), now}, ends: now.Add(length)}
	c.unlogged = r.Unlogged
	if r.Recent != nil || r.Unlogged != nil {
		c.recent = map[string]bool{}
	}
	if r.Recent != nil {
		for _, name := range r.Recent.Tables {
			c.recent[name] = true
		}
	}
	for _, address := range append([]string{r.Primary}, r.Replicas...) {
		c.servers = append(c.servers, &server{address: address})
	}
	err = while(ctx, func() error {
		if time.Since(c.ends) > overtime {
			return errOvertime
		}
		return e.Permit(r)
	}, c.run)
	switch found := obstacles(err); {
	case errors.Is(err, errOvertime) && c.at.Object != (object{}):
		if !c.at.Finished { // the next slice would fare no better
			c.uncompared(err)
			c.at.finish()
		}
	case len(found) > 0:
		for _, o := range found {
			if !slices.ContainsFunc(c.answer.Obstacles, func(known api.CompareObstacle) bool { return known.Server == o.Server }) {
				c.answer.Obstacles = append(c.answer.Obstacles, o)
			}
		}
	case err != nil && !errors.Is(err, errSliceOver):
		return api.CompareAnswer{}, err
	}
	c.answer.Done = err == nil
	err = c.at.report(&c.answer)
	e.namesAt = c.answer.Cursor
	if c.answer.Done {
		e.names = nil
	}
	return c.answer, err
}

// while runs work, and cancels it with permit's error as soon as permit fails.
func while(ctx context.Context, permit func() error, work func(context.Context) error) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		for wait.Sleep(ctx, permitInterval) {
			if err := permit(); err != nil {
				cancel(err)
			}
		}
	})
	err := work(ctx)
	return cmp.Or(context.Cause(ctx), err)
}

func validate(r api.CompareRequest) error {
	switch {
	case len(r.Replicas) == 0 && !r.Nontransactional || len(r.Replicas) > maxReplicas:
		return api.Errorf(api.BadRequest, "a comparison with %d replicas: want 1 to %d", len(r.Replicas), maxReplicas)
	case r.SliceMS < 0 || r.SliceMS > api.MaxCompareSliceMS:
		return api.Errorf(api.BadRequest, "a slice of %d ms: want at most %d", r.SliceMS, api.MaxCompareSliceMS)
	case r.Percent < 0 || r.Percent > 100:
		return api.Errorf(api.BadRequest, "a comparison for %d percent of the time: want 1 to 100", r.Percent)
	case r.Unlogged != nil && (r.Unlogged.LagMS < 1 || r.Unlogged.LagMS > lagLimit.Milliseconds()):
		return api.Errorf(api.BadRequest, "a wait of %d ms for the replicas: want 1 to %d", r.Unlogged.LagMS, lagLimit.Milliseconds())
	case len(r.Only) > maxOnly:
		return api.Errorf(api.BadRequest, "a comparison of %d names: want at most %d", len(r.Only), maxOnly)
	}
	return nil
}
