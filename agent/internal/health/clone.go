package health

// Why a server is unfit while a task has it.
const (
	UnderClone   = "a clone replaces this server's data"
	UnderRestart = "this server is being restarted by its agent"
	UnderRewind  = "an in-place PITR replaces this server's data"
)

// Clone is how far a clone, or an ordered restart, has taken over the server.
type Clone struct {
	Receiving  bool // the server is unfit, so the keepers drop it from the record
	Restarting bool // likewise, for a restart
	Suspended  bool // neither orders nor the reconcile loop change the server, and its death is expected
	Rewinding  bool // Suspended is a rewind's, and the server's position may belong to either history
	Deleted    bool // a clone has deleted the data to make room, and none has succeeded since
}

// Runs reports whether a clone or a restart has the server.
func (c Clone) Runs() bool { return c.Receiving || c.Restarting || c.Suspended }

// Why says what has the server.
func (c Clone) Why() string {
	if c.Restarting {
		return UnderRestart
	}
	if c.Rewinding {
		return UnderRewind
	}
	return UnderClone
}

// BeginRestart sets Clone.Restarting, unless a clone or a restart has the server.
func (s *Server) BeginRestart() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clone.Runs() {
		return false
	}
	s.clone.Restarting = true
	return true
}

// EndRestart clears Clone.Restarting.
func (s *Server) EndRestart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Restarting = false
}

// SetCloning sets Clone.Receiving.
func (s *Server) SetCloning(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Receiving = on
}

// SetDeleted sets Clone.Deleted.
func (s *Server) SetDeleted(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Deleted = on
}

// SetSuspended sets Clone.Suspended. Only a caller with the role lock may turn it on.
func (s *Server) SetSuspended(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Suspended = on
}

// SetRewinding sets Clone.Rewinding and Clone.Suspended. Only a caller with the role lock may turn them on.
func (s *Server) SetRewinding(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clone.Rewinding, s.clone.Suspended = on, on
}

// Rejoining records that the agent itself starts replication on the clone's new process. That start says nothing about my.cnf.
func (s *Server) Rejoining() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejoined = true
}
