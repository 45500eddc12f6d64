package route

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

const (
	// patience is how long a replica waits for a position. After that it lags, and no read waits for it until it has caught up.
	patience = 50 * time.Millisecond
	// longestWait bounds a read's wait for a replica that answers slowly or not at all.
	longestWait = 250 * time.Millisecond
	// waitTrips round trips add to longestWait: a login, the question that is under way, and the read's own.
	waitTrips = 10
	// sampleLife is how long a replica's position counts without a new question.
	sampleLife = 500 * time.Millisecond
	// A replica in trouble is asked again after these pauses.
	lagPause, troublePause = 100 * time.Millisecond, time.Second
	// filterMemory is how long a filter that the proxy has seen counts. The agent reports it within 5 s, and remembers it.
	filterMemory = 15 * time.Second
	// failureMemory is how long a failed question counts. Nobody asks a server outside the read list whether it has returned.
	failureMemory = 10 * time.Second
)

// identity names a replica as the keepers do.
type identity struct{ address, serverID string }

// replica is what the proxy itself has seen of a server in one generation.
type replica struct {
	identity
	generation *generation
	poller     poller

	latest   atomic.Pointer[sample]
	trouble  atomic.Pointer[trouble] // nil: none
	silent   atomic.Bool             // the last question got no answer at all
	heard    atomic.Int64            // a lease.Instant: when a question last got an answer
	failed   atomic.Int64            // a lease.Instant: when the last question failed; 0: it has not
	filtered atomic.Int64            // a lease.Instant: when a filter was last seen; 0: never
	probing  atomic.Bool

	roundTripUS atomic.Int64 // as in the latest list

	defaults      string       // as in the latest position; only answered uses it
	defaultsSince atomic.Int64 // a lease.Instant: when that value was first seen
}

// trouble is why reads do not wait for a replica.
type trouble struct {
	why  Reason
	text string // for operators
	at   lease.Instant
}

func (g *generation) replica(s *api.ReadServer) *replica {
	id := identity{s.Address, s.ServerID}
	found, ok := g.replicas.Load(id)
	if !ok {
		p := &replica{identity: id, generation: g}
		p.poller = poller{generation: g, address: s.Address, answered: p.answered}
		found, _ = g.replicas.LoadOrStore(id, p)
	}
	p := found.(*replica)
	if s.RoundTripUS != 0 && s.RoundTripUS != p.roundTripUS.Load() {
		p.roundTripUS.Store(s.RoundTripUS)
	}
	return p
}

func (p *replica) answered(q *question) {
	_, refused := errors.AsType[*packet.Error](q.err)
	unreadable := errors.Is(q.err, errAnswer) || errors.Is(q.err, packet.ErrMalformed)
	if q.err == nil || refused || unreadable {
		p.heard.Store(int64(lease.Now()))
	}
	p.silent.Store(q.err != nil && !refused && !unreadable && p.generation.ctx.Err() == nil)
	if q.err == nil && q.sample.defaults != p.defaults {
		p.defaults = q.sample.defaults
		p.defaultsSince.Store(int64(lease.Now()))
	}
	p.latest.Store(q.sample)
	p.failed.Store(0)
	if q.err != nil {
		p.failed.Store(int64(lease.Now()))
	}
	switch {
	case refused:
		p.fail(Refused, "it refuses the host group's account: "+q.err.Error())
	case unreadable:
		p.fail(Doubt, q.err.Error())
	case q.err != nil:
		p.fail(Lost, "it does not answer: "+q.err.Error())
	case q.sample.filtered:
		p.filtered.Store(int64(lease.Now()))
	}
}

// answers reports whether the last question, if there was a recent one, got a position.
func (p *replica) answers() bool {
	failed := lease.Instant(p.failed.Load())
	return failed == 0 || lease.Since(failed) >= failureMemory
}

// due reports whether a server that has not answered is worth another question.
func (p *replica) due() bool { return lease.Since(lease.Instant(p.failed.Load())) >= lagPause }

func (p *replica) fail(why Reason, text string) Reason {
	p.trouble.Store(&trouble{why, text, lease.Now()})
	return why
}

// judge compares a sample with the primary's position. It notes any trouble but lag, which only a wait can show.
func (p *replica) judge(s *sample, want *position) Reason {
	switch filtered := lease.Instant(p.filtered.Load()); {
	case s.serverID != p.serverID: // R24
		return p.fail(Doubt, "its address leads to another server from this proxy")
	case filtered != 0 && lease.Since(filtered) < filterMemory:
		return p.fail(Doubt, "it has or had a replication filter")
	case !s.readOnly:
		return p.fail(Doubt, "it is writable")
	}
	why := s.judge(want)
	if why == Doubt {
		p.fail(Doubt, "it has transactions that the primary lacks")
	}
	return why
}

// known is judge for the latest sample. It returns Lag if there is no fresh one from since on.
func (p *replica) known(want *position, since lease.Instant) Reason {
	s := p.latest.Load()
	if s == nil || s.sent < since || lease.Since(s.sent) > sampleLife {
		return Lag
	}
	return p.judge(s, want)
}

// waitLimit is longestWait for a replica at this distance.
func (p *replica) waitLimit() time.Duration {
	return longestWait + waitTrips*time.Duration(p.roundTripUS.Load())*time.Microsecond
}

// reach returns None once a sample from since on shows that the replica has want.
func (p *replica) reach(want *position, since lease.Instant) Reason {
	if why := p.known(want, since); why != Lag {
		return why
	}
	timer := time.NewTimer(p.waitLimit())
	defer timer.Stop()
	for {
		q := p.poller.join(want, false)
		select {
		case <-q.done:
		case <-timer.C:
			return p.fail(Lag, "it answers too slowly")
		}
		if q.err != nil {
			return p.troubled()
		}
		if why := p.judge(q.sample, want); why != Lag {
			return why
		}
		if !q.sample.has.Covers(q.await.has) {
			return p.fail(Lag, "it is more than "+patience.String()+" behind")
		}
	}
}

// troubled returns the reason of a failed question.
func (p *replica) troubled() Reason {
	if t := p.trouble.Load(); t != nil {
		return t.why
	}
	return Lost
}

// state returns the replica's trouble. It starts a probe if one is due, so that no read waits to find out whether the
// trouble is over.
func (p *replica) state() Reason {
	t := p.trouble.Load()
	if t == nil {
		return None
	}
	pause := troublePause
	if t.why == Lag {
		pause = lagPause
	}
	if lease.Since(t.at) >= pause && p.probing.CompareAndSwap(false, true) {
		p.generation.router.cfg.Go(func() {
			defer p.probing.Store(false)
			if want, why := p.generation.ask(false); why == None && p.reach(want.position, lease.Now()) == None {
				p.trouble.Store(nil)
			}
		})
	}
	return t.why
}
