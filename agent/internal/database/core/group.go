package core

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
)

// membership is what an agent has said about the server's host group.
type membership struct {
	mu       sync.Mutex
	expected bool   // an agent drives the server
	flavor   Flavor // of the group; empty: not known yet
	obstacle error  // why the last state bars a MySQL server from every group
}

// ExpectFlavor names the flavor of the server's host group, or "" if that is not known yet.
func (s *Server) ExpectFlavor(f Flavor) {
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	s.group.expected, s.group.flavor = true, f
}

// refusal says why a supported version cannot take part in the group, or returns nil.
func (m *membership) refusal(v Version) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.flavor != "" && m.flavor != v.Flavor:
		return fmt.Errorf("%w: it is %s.%d, and its host group has the flavor %s: correct the group's key flavor, or replace the server",
			ErrUnsupported, v.Series(), v.Patch, m.flavor)
	case v.Flavor == MySQL:
		return m.obstacle
	}
	return nil
}

// Unclaimed refuses a MySQL server whose agent has heard of no host group yet. A fence would stop the writes of a server that
// zero may never open again, because its group has another flavor or its settings are refused.
func (s *Server) Unclaimed() error {
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	if s.group.expected && s.group.flavor == "" && s.Flavor() == MySQL {
		return fmt.Errorf("%w: no keeper has named a MySQL host group for %s yet", ErrUnsupported, s.Cfg.Address)
	}
	return nil
}

// Screen judges a reading of the state for an agent. A refusal replaces the reading's error, and bars every change until
// a later reading lifts it.
//
// An open primary that gets a named channel or loses gtid_mode is refused only once it is read-only. The agent must still be
// able to fence it when its lease ends.
func (s *Server) Screen(st State, err error) error {
	s.group.mu.Lock()
	leads := s.group.flavor != "" && s.group.obstacle == nil && st.Leads() && !st.GroupReplication
	if s.group.expected && err == nil && !leads {
		s.group.obstacle = obstacle(st)
	}
	s.group.mu.Unlock()
	v, greeted := s.Greeted()
	answered := err == nil || Answered(err) || errors.Is(err, ErrUnsupported) // a refused server can still die or hang
	if !greeted || !answered || v.Supported() != nil {
		return err
	}
	return cmp.Or(s.group.refusal(v), err)
}

// obstacle says why zero cannot drive a MySQL server in that state, or returns nil.
func obstacle(st State) error {
	switch {
	case st.Flavor != MySQL:
	case st.GroupReplication:
		return fmt.Errorf("%w: it uses Group Replication, which chooses its own primary: stop that and clear group_replication_group_name", ErrUnsupported)
	case !st.GTIDStrict:
		return fmt.Errorf("%w: gtid_mode is not ON, so its transactions cannot be compared: turn gtid_mode and enforce_gtid_consistency on", ErrUnsupported)
	case st.NamedConnections > 0:
		return fmt.Errorf("%w: it has named replication channels, and zero drives only the default one: "+
			"remove each with STOP REPLICA FOR CHANNEL and RESET REPLICA ALL FOR CHANNEL", ErrUnsupported)
	}
	return nil
}
