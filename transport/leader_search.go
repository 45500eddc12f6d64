package transport

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// slowDial is how long the link tries one keeper after another before it asks all at once, and the longest pause between two
	// such questions.
	slowDial = 150 * time.Millisecond
	// After eagerSearch, or after a refusal, the pause is calmSearch.
	eagerSearch = 30 * time.Second
	calmSearch  = 2 * time.Second
)

// search asks all keepers at once for a route to the leader. A link that drops packets refuses nothing, and a lease would not
// outlast DialTimeout. Only the goroutine of Run calls its methods.
//
// The questions use no command connections: two routes may lead to one keeper, which keeps only the newer connection.
type search struct {
	client   *Client
	dialling atomic.Pointer[string] // the address that the link dials meanwhile; a new dial would only take longer

	found  chan route // nil while no search runs
	began  time.Time
	cancel context.CancelFunc
	asking sync.WaitGroup
}

// start begins to ask after delay, unless a search runs.
func (s *search) start(delay time.Duration) {
	if s.found != nil {
		return
	}
	ctx, cancel := context.WithCancel(s.client.ctx)
	s.found, s.began, s.cancel = make(chan route, 1), time.Now(), cancel
	for _, address := range s.client.Endpoints() {
		s.asking.Go(func() { s.ask(ctx, address, delay) })
	}
}

func (s *search) ask(ctx context.Context, address string, pause time.Duration) {
	for wait.Sleep(ctx, pause) {
		r, err := s.client.askRoute(ctx, address, relayOrAwait)
		dialling := s.dialling.Load()
		underway := r.via == nil && dialling != nil && *dialling == r.address
		if r.address != "" && !underway {
			offer(s.found, r)
			return
		}
		pause = slowDial
		if _, refused := errors.AsType[*api.Error](err); refused || time.Since(s.began) > eagerSearch {
			pause = calmSearch
		}
		pause = wait.Jitter(pause)
	}
}

// stop ends the search, if one runs.
func (s *search) stop() {
	if s.found == nil {
		return
	}
	s.cancel()
	s.asking.Wait()
	close(s.found)
	(<-s.found).discard()
	s.found = nil
}

// during runs f, and ends its context when the search has a route. That route waits for take.
func (s *search) during(ctx context.Context, f func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		select {
		case r := <-s.found:
			offer(s.found, r)
			cancel()
		case <-ctx.Done():
		}
	})
	f(ctx)
}

// rest is the link's pause between two dials of its own. They matter little while the search asks all keepers.
func (s *search) rest(ctx context.Context, pause time.Duration) {
	age := time.Since(s.began)
	if s.found != nil && s.client.cfg.DialOver != nil && age > slowDial && age < eagerSearch {
		pause = max(pause, 2*slowDial)
	}
	s.during(ctx, func(ctx context.Context) { wait.Sleep(ctx, pause) })
}

// take ends a search that has a route, and returns the route.
func (s *search) take() (r route, found bool) {
	select {
	case r = <-s.found:
		s.stop()
		return r, true
	default:
		return r, false
	}
}

// seek connects over the route that the search has found, or else to the guide's choice while the search goes on.
func (l *link) seek(ctx context.Context) (cmd *command, followed bool, err error) {
	if r, found := l.search.take(); found {
		return l.connect(ctx, r, false)
	}
	address := l.client.guide.pick(time.Now())
	l.search.dialling.Store(&address)
	defer l.search.dialling.Store(nil)
	l.search.start(slowDial)
	l.search.during(ctx, func(ctx context.Context) { cmd, followed, err = l.connect(ctx, route{address: address}, false) })
	return cmd, followed, err
}
