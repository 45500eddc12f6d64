package mysql

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/wait"
)

// A source's first wrong passwords are refused at once. Each further refusal waits twice as long as the one before.
const (
	freeFailures  = 5
	firstPenalty  = 100 * time.Millisecond
	maxPenalty    = 2 * time.Second
	forgetAfter   = time.Minute // without a failure
	maxSources    = 4096
	maxPenalized  = 32 // refusals of one source that wait; further ones are sent at once
	penaltyShares = 4  // refusals wait only while one such share of all connection slots is free
)

// failedLogins remembers the sources of wrong passwords. A correct login never consults it.
type failedLogins struct {
	mu      sync.Mutex
	sources map[netip.Addr]*failures
}

type failures struct {
	count   int
	last    time.Time
	waiting int
}

// add counts a failure and returns how long its refusal waits. The caller calls done after the wait.
func (f *failedLogins) add(source netip.Addr, now time.Time) (penalty time.Duration, done func()) {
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
	s.count, s.last = min(s.count+1, freeFailures+16), now
	if s.count <= freeFailures || s.waiting >= maxPenalized {
		return 0, func() {}
	}
	s.waiting++
	return min(firstPenalty<<(s.count-freeFailures-1), maxPenalty), func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		s.waiting--
	}
}

// forgetOne drops the quietest of a few random sources.
func (f *failedLogins) forgetOne() {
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

// penalize waits before the refusal of a wrong password. It does not wait while connection slots are scarce.
func (s *session) penalize(ctx context.Context) {
	srv := s.srv
	address, _ := netip.ParseAddrPort(s.remote) // all clients of the unix socket are one source
	penalty, over := srv.failed.add(newcomers.Source(net.TCPAddrFromAddrPort(address)), time.Now())
	defer over()
	most := srv.cfg.MaxConnections
	if penalty == 0 || int(srv.stats.connections.Load()) > most-max(most/penaltyShares, 1) {
		return
	}
	srv.warn("a source keeps sending wrong passwords: its refusals are delayed, its correct logins are not", "client", host(s.remote))
	ctx, done, err := s.waiting(ctx)
	if err != nil {
		return // the session is ending
	}
	defer done()
	wait.Sleep(ctx, min(penalty, srv.cfg.Handshake/4))
}
