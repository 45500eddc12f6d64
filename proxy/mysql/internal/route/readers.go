package route

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// A session of the reader port stays on one replica, so it needs no position for each read. One goroutine judges the replicas
// for all such sessions, and none of them waits for a primary that has died.
const (
	// readerStaleness is the most that such a replica lags.
	readerStaleness = 5 * time.Second
	// readerGrace is how long it may miss that bound. A move ends the sessions that cannot move, so one slow answer is no reason.
	readerGrace = 2 * time.Second
	judgeEvery  = 500 * time.Millisecond
	// firstVerdict is how long a session waits for the first judgement, which needs a heartbeat.
	firstVerdict = time.Second
	// judgeFor is how long the judging goes on after the last session has asked.
	judgeFor = 10 * time.Minute
)

// readerReplicas are the replicas that serve the reader port now.
type readerReplicas struct {
	fit   atomic.Pointer[[]candidate] // nil: not judged yet
	asked atomic.Bool                 // since the last round

	mu     sync.Mutex
	judged chan struct{} // closed after the first judgement; nil while nobody judges
}

// ForReader returns a replica for a session of the reader port, or false if none is fit. It keeps the one at the address
// current while that is fit. list returns the keepers' latest, which is nil at first.
func (r *Router) ForReader(ctx context.Context, list func() *List, current string) (Choice, bool) {
	r.readers.asked.Store(true)
	fit := r.readers.fit.Load()
	if fit == nil {
		select {
		case <-r.startJudging(list):
		case <-ctx.Done():
		}
		fit = r.readers.fit.Load()
	}
	if fit == nil || len(*fit) == 0 {
		return Choice{}, false
	}
	if i := slices.IndexFunc(*fit, func(c candidate) bool { return c.address == current }); i >= 0 {
		return Choice{replica: (*fit)[i].replica}, true
	}
	return Choice{replica: draw(nearest(slices.Clone(*fit)))}, true
}

func (r *Router) startJudging(list func() *List) <-chan struct{} {
	r.readers.mu.Lock()
	defer r.readers.mu.Unlock()
	if r.readers.judged == nil {
		judged := make(chan struct{})
		r.readers.judged = judged
		r.cfg.Go(func() { r.keepJudging(list, judged) })
	}
	return r.readers.judged
}

func (r *Router) keepJudging(list func() *List, judged chan struct{}) {
	ctx, timely := r.cfg.Context, map[string]lease.Instant{}
	release := sync.OnceFunc(func() { close(judged) })
	defer time.AfterFunc(firstVerdict, release).Stop()
	defer release()
	for began := lease.Now(); !r.judgeReaders(list(), timely) && lease.Since(began) < firstVerdict; {
		if !wait.Sleep(ctx, firstVerdict/100) {
			return
		}
	}
	release()
	for asked := lease.Now(); lease.Since(asked) < judgeFor && wait.Tick(ctx, judgeEvery); {
		r.judgeReaders(list(), timely)
		if r.readers.asked.Swap(false) {
			asked = lease.Now()
		}
	}
	r.readers.mu.Lock()
	defer r.readers.mu.Unlock()
	r.readers.judged = nil
	r.readers.fit.Store(nil)
}

// judgeReaders is one round. timely has the time at which each replica last met the bound. The round fails while the primary
// cannot be asked, as in a failover. The replicas then go on serving, because no server has newer rows to offer.
func (r *Router) judgeReaders(list *List, timely map[string]lease.Instant) (judged bool) {
	g, need := r.current(), Need{Staleness: readerStaleness, OwnIsolation: true}
	why := g.admits(list)
	var want *sample
	if why == None {
		want, why = g.wanted(list, need)
	}
	if why != None {
		r.dropSilentReaders(g.primary.Address)
		return false
	}
	found, _ := g.candidates(nil, list, need)
	for _, c := range found {
		if c.reach(want.position, 0) == None {
			timely[c.address] = lease.Now()
		}
	}
	maps.DeleteFunc(timely, func(_ string, at lease.Instant) bool { return lease.Since(at) > readerGrace })
	found = slices.DeleteFunc(found, func(c candidate) bool { return timely[c.address] == 0 })
	r.readers.fit.Store(&found)
	return true
}

// dropSilentReaders takes the replicas out that have stopped answering, or have become the primary.
func (r *Router) dropSilentReaders(primary string) {
	if fit := r.readers.fit.Load(); fit != nil {
		gone := func(c candidate) bool { return c.address == primary || Choice{replica: c.replica}.Silent() }
		r.readers.fit.Store(new(slices.DeleteFunc(slices.Clone(*fit), gone)))
	}
}
