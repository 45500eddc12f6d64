package mysql

// leaveSevered closes the server connections of reads that wait for a severed primary. Reads have
// no ticket, and TCP detects a dead host only after unackedTimeout. The session retries the read on
// the new primary if no part of an answer was relayed. Newer connections and held sessions are
// skipped.
func (srv *Server) leaveSevered() {
	for _, s := range srv.all() {
		s.mu.Lock()
		if b := s.backend; b != nil && s.ticket == nil && !s.idle && s.wait == nil {
			if group, ok := srv.cfg.Directory.LookupGroup(s.user.HostGroup); ok && b.Severed(group.Gate) {
				_ = b.Net.Close() // the session's read fails next
			}
		}
		s.mu.Unlock()
	}
}
