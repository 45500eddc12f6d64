package core

import "context"

// Threads says which replication threads are stopped or have an error. A server without a source has none.
type Threads struct{ IOError, SQLError bool }

// Threads judges the replica's threads. r may be nil.
func (r *Replication) Threads() Threads {
	if r == nil {
		return Threads{}
	}
	return Threads{IOError: !r.Receiving() || r.IOErrno != 0, SQLError: !r.Applying() || r.SQLErrno != 0}
}

// MySQLThreads judges the threads of a MySQL server, which State does not support.
func (s *Server) MySQLThreads(ctx context.Context) (t Threads, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Cfg.StatementTimeout)
	defer cancel()
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return t, err
	}
	defer c.Close()
	channels, err := c.Query(ctx, "show replica status", "SHOW REPLICA STATUS")
	for _, row := range channels {
		t.IOError = t.IOError || row["Replica_IO_Running"] != "Yes" || row.Uint("Last_IO_Errno") != 0
		t.SQLError = t.SQLError || row["Replica_SQL_Running"] != "Yes" || row.Uint("Last_SQL_Errno") != 0
	}
	return t, err
}
