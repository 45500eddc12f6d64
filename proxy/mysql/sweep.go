package mysql

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// sweep looks at every session once in each SweepInterval, for the events that the session's own goroutine cannot notice while
// it waits. It also closes the connections that nobody needs any more.
func (srv *Server) sweep() {
	tick := time.NewTicker(srv.cfg.SweepInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-srv.ctx.Done():
			return
		}
		srv.leaveSevered()
		needed := map[string]bool{}
		for _, s := range srv.all() {
			s.ctl.mu.Lock()
			if b := s.ctl.backend; b != nil && b.ChecksCommits {
				needed[b.Primary.Address] = true
			}
			s.ctl.sweep()
			s.reader.sweep(&s.ctl)
			s.ctl.mu.Unlock()
		}
		srv.sweepPools(needed)
		srv.sweepRouters(false)
		srv.book.Sweep()
		srv.closeIdleCheckers(needed, checkerLinger)
	}
}

// sweep is the sweeper's look at one session. The caller holds mu.
func (ctl *control) sweep() {
	// An idle transaction whose server connection has died would block a drain until the client's next command.
	if ctl.idle.waiting() && ctl.ticket != nil && ctl.abortedBy == nil && ctl.backend != nil && !link.Quiet(ctl.backend.Net) {
		ctl.abortWork(errServerGone)
	}
	if ctl.reading != nil {
		ctl.watchRead()
	} else {
		ctl.passOnHangUp()
	}
	if ctl.idle.sweep() {
		ctl.wake()
	}
}

// leaveSevered closes the server connections of reads that wait for a severed primary. Reads have
// no ticket, and TCP detects a dead host only after 30 s. The session retries the read on
// the new primary if no part of an answer was relayed. Newer connections and held sessions are
// skipped.
func (srv *Server) leaveSevered() {
	for _, s := range srv.all() {
		s.ctl.mu.Lock()
		if b := s.ctl.backend; b != nil && s.ctl.ticket == nil && !s.ctl.idle.waiting() && s.ctl.wait == nil {
			if group, ok := srv.cfg.Directory.LookupGroup(s.user.HostGroup); ok && b.Severed(group.Gate) {
				_ = b.Net.Close() // the session's read fails next
			}
		}
		s.ctl.mu.Unlock()
	}
}
