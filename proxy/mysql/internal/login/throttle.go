package login

import (
	"net/netip"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// A source's first wrong passwords are refused at once. Each further refusal waits twice as long as the one before.
const (
	FreeFailures = 5
	FirstPenalty = 100 * time.Millisecond
	maxPenalty   = 2 * time.Second
	forgetAfter  = time.Minute // without a failure
	maxSources   = 4096
	maxPenalized = 32 // refusals of one source that wait; further ones are sent at once
)

// Throttle remembers the sources of wrong passwords. A correct login never consults it.
type Throttle struct {
	mu      sync.Mutex
	sources map[netip.Addr]*failures
}

type failures struct {
	count   int
	last    time.Time
	waiting int
}

// Add counts a failure and returns how long its refusal waits. The caller calls done after the wait.
func (f *Throttle) Add(source netip.Addr, now time.Time) (penalty time.Duration, done func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.sources[source]
	if s == nil || now.Sub(s.last) >= forgetAfter {
		if f.sources == nil {
			f.sources = map[netip.Addr]*failures{}
		}
		if s == nil && len(f.sources) >= maxSources {
			f.forgetOne()
		}
		s = new(failures)
		f.sources[source] = s
	}
	s.count, s.last = min(s.count+1, FreeFailures+16), now
	if s.count <= FreeFailures || s.waiting >= maxPenalized {
		return 0, func() {}
	}
	s.waiting++
	return wait.Backoff{Min: FirstPenalty, Max: maxPenalty}.At(s.count - FreeFailures - 1), func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		s.waiting--
	}
}

// forgetOne drops the quietest of a few random sources.
func (f *Throttle) forgetOne() {
	var quietest netip.Addr
	var oldest time.Time
	looked := 0
	for source, s := range f.sources {
		if looked == 0 || s.last.Before(oldest) {
			quietest, oldest = source, s.last
		}
		if looked++; looked == 8 {
			break
		}
	}
	delete(f.sources, quietest)
}
