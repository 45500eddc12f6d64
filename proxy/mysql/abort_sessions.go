package mysql

// Sever aborts the host group's sessions that hold a ticket, and returns their number. A client
// with a running write gets "outcome unknown". Sever does not wait: drain the gate afterwards.
func (srv *Server) Sever(group string) int {
	return srv.endWhere(stopSevered, func(s *session) bool {
		onReplica := s.reader != nil && s.reader.replica != nil
		return s.user.HostGroup == group && s.ctl.ticket != nil && !onReplica
	})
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
		s.ctl.mu.Lock()
		hit := !s.ctl.stop.immediate() && match(s)
		s.ctl.mu.Unlock()
		if hit {
			s.ctl.end(reason)
			n++
		}
	}
	return n
}
