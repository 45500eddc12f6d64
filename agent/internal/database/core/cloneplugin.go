package core

import (
	"context"
	"errors"
	"fmt"
)

// ErrCloneDirectory means that the server cannot create the files of a copy beside its data.
var ErrCloneDirectory = errors.New("the server cannot write the copy there")

// PluginStatus is MySQL's record of its last clone. The record survives a restart.
type PluginStatus struct {
	Began        string // identifies the clone; empty: none
	State        string // Not Started, In Progress, Completed or Failed
	Error, GTID  string
	Session      uint64
	Bytes, Total int64
	// Deleting and Deleted say whether the deletion of the server's own data has begun, and has ended.
	Deleting, Deleted bool
	// Started tells the server's process from the next, as State.Started does. A crash can lose the record of a running clone.
	Started int64
}

// CloneDonor is the MySQL server that a clone copies.
type CloneDonor struct {
	Address        string
	User, Password string // an account with BACKUP_ADMIN
	Rate           int64  // bytes a second, unless clone_max_data_bandwidth is set; 0: no limit
	InGroup        bool   // the login has the certificates of replication
	Into           string // a new directory for the copy; empty: the copy replaces the server's data
}

// PluginSession takes a connection that may change an unsupported MySQL server. Only an operator's request for a clone
// leads here.
func (s *Server) PluginSession(ctx context.Context) (*Session, error) {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return nil, err
	}
	if s.Flavor() != MySQL {
		c.Close()
		return nil, fmt.Errorf("%w: only MySQL has the clone plugin", ErrUnsupported)
	}
	c.anyFlavor = true
	return c, nil
}

// IgnoreSource keeps the TLS memory from learning of the server's source, while that is a donor's.
func (s *Server) IgnoreSource(on bool) { s.tls.deaf.Store(on) }
