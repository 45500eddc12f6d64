package mysql

import (
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
)

// Sever aborts the host group's sessions that hold a ticket, and returns their number. A client
// with a running write gets "outcome unknown". Sever does not wait: drain the gate afterwards.
func (srv *Server) Sever(group string) int {
	return srv.endWhere(stopSevered, func(s *session) bool { return s.user.HostGroup == group && s.ticket != nil })
}

// CloseGroup aborts every session of a host group and returns their number.
func (srv *Server) CloseGroup(group string) int {
	return srv.endWhere(stopSevered, func(s *session) bool { return s.user.Name != "" && s.user.HostGroup == group })
}

// CloseRewound ends every session of a rewound host group, and returns their number. A held write fails. Call it while the
// gate is held.
func (srv *Server) CloseRewound(group string) int {
	return srv.endWhere(stopRewound, func(s *session) bool { return s.user.Name != "" && s.user.HostGroup == group })
}

// CloseUser ends every session of a user at once, and returns their number. Call it after the
// Directory has dropped the user, so that no login slips through.
func (srv *Server) CloseUser(name string) int {
	srv.visits.forget(name)
	return srv.endWhere(stopRemoved, func(s *session) bool { return s.user.Name == name })
}

// endWhere ends the sessions that match, and returns their number. match is called with the session's mu held.
func (srv *Server) endWhere(reason stopReason, match func(*session) bool) int {
	n := 0
	for _, s := range srv.all() {
		s.mu.Lock()
		hit := (s.stop == stopNone || s.stop == stopDrain) && match(s)
		s.mu.Unlock()
		if hit {
			s.end(reason)
			n++
		}
	}
	return n
}

// sweep aborts idle transactions whose server connection has died, every SweepInterval. Their
// tickets would otherwise block a drain until the client's next command. sweep also makes resting
// sessions verify their state, so that a switch need not ask them, and finds running statements
// whose client has gone.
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
			s.mu.Lock()
			if b := s.backend; b != nil && b.Witnessed {
				needed[b.Primary.Address] = true
			}
			if s.idle && s.ticket != nil && s.lapsed == nil && s.backend != nil && !link.Quiet(s.backend.Net) {
				s.giveUp(errServerGone)
			}
			if s.watchRead(); s.reading == nil {
				s.passOnHangUp()
			}
			if s.idle && s.sweeps > 0 {
				if s.sweeps--; s.sweeps == 0 {
					s.wake()
				}
			}
			s.mu.Unlock()
		}
		srv.sweepPools(needed)
		srv.sweepRouters(false)
		srv.dismissWitnesses(needed, witnessLinger)
	}
}
