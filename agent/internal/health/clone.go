package health

// UnderClone is why the recipient of a clone is unfit.
const UnderClone = "a clone replaces this server's data"

// Clone is how far a clone has taken over the server.
type Clone struct {
	Receiving bool // the server is unfit, so the keepers drop it from the record
	Suspended bool // neither orders nor the level change the server, and its death is expected
}

// Runs reports whether a clone replaces the server's data.
func (c Clone) Runs() bool { return c.Receiving || c.Suspended }

// SetCloning sets Clone.Receiving.
func (s *Server) SetCloning(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Receiving = on
}

// SetSuspended sets Clone.Suspended. Only a caller with the turn may turn it on.
func (s *Server) SetSuspended(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Suspended = on
}

// Rejoining records that the agent itself starts replication on the clone's new process. That start says nothing about my.cnf.
func (s *Server) Rejoining() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejoined = true
}
