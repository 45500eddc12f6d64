package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// A session of the reader port runs wholly on one replica, or on the primary while no replica is fit. It sees its replica as
// the primary of a gate that is never held, so it moves between servers as any session does. reader_guard.go keeps it from writing.

const (
	// replicaPause is how long a session stays on the primary after a replica has refused it.
	replicaPause = 5 * time.Second
	// replicaSilence ends a statement whose replica hangs.
	replicaSilence = 10 * time.Second
)

var errReplicaUnusable = errors.New("the replica does not take the session")

// readerDirectory is the part of a Directory that serves the reader port. A released Directory need not have it.
type readerDirectory interface {
	// Readers returns the keepers' latest list for a host group, or nil. The keepers send it for a while after each call.
	Readers(group string) *ReadServers
}

// reader is what a session of the reader port knows beyond others.
type reader struct {
	replica *route.Choice // nil: it uses the primary; written under ctl.mu
	gate    *gate.Gate    // of replica
	avoids  time.Time     // until when it tries no replica
	guard   readerGuard
}

// onReplica is false for a nil reader.
func (r *reader) onReplica() bool { return r != nil && r.replica != nil }

// ServeReaders is Serve for the reader port.
func (srv *Server) ServeReaders(ctx context.Context, ln net.Listener) error {
	return srv.serve(ctx, ln, func(nc net.Conn) { srv.welcome(nc, new(reader)) })
}

// forReaders returns a user without the keys that concern writes, or the choice of a server.
func (u User) forReaders() User {
	u.Replay, u.ReadSplit, u.SplitTransactions, u.ReadBinlog = false, false, false, false
	return u
}

// lookUpGroup returns the session's host group for a command that is bound to no server. stays says that the command needs
// something of the last one, such as its warnings.
func (s *session) lookUpGroup(ctx context.Context, stays bool) (Group, bool) {
	group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
	r := s.reader
	if r == nil || !ok {
		return group, ok
	}
	if !stays || s.ctl.backend == nil {
		s.chooseReader(ctx, group)
	}
	group.Pool = PoolLimits{} // no writer may get a connection that is read-only
	group.Reads, group.Feed, group.Confirmed, group.Replays = nil, nil, nil, nil
	if r.replica != nil {
		group.Gate, group.Flavor, group.Outage, group.Fresh = r.gate, "", nil, nil
	}
	return group, true
}

// chooseReader decides on which server the session's next command runs.
func (s *session) chooseReader(ctx context.Context, group Group) {
	r, current := s.reader, ""
	if r.replica != nil {
		current = r.replica.Address()
	}
	directory, lists := s.srv.cfg.Directory.(readerDirectory)
	// The primary has all rows, so a move away from it is worth no risk.
	settled := current == "" && s.ctl.backend != nil && (s.state.NeedsInspection() || s.state.Unmovable() != "")
	var choice route.Choice
	fit := false
	if lists && !settled && !time.Now().Before(r.avoids) && group.Fresh.Admit(group.Gate) == nil {
		choice, fit = s.srv.routerOf(group).ForReader(ctx, func() *route.List { return (*route.List)(directory.Readers(group.Name)) }, current)
	}
	switch {
	case !fit && current != "":
		s.useReplica(nil)
	case fit && choice.Address() != current:
		s.useReplica(&choice)
	}
}

func (s *session) useReplica(choice *route.Choice) {
	s.reader.gate, s.lastTicket = nil, nil
	if choice != nil {
		g, err := s.srv.gateOf(s.user.HostGroup, choice.Address())
		if err != nil {
			s.log.Error("a reader's session stays on the primary", "error", err)
			choice = nil
		}
		s.reader.gate = g
	}
	s.ctl.mu.Lock()
	defer s.ctl.mu.Unlock()
	s.reader.replica = choice
}

// gateOf returns the gate that names a replica for good.
func (srv *Server) gateOf(group, address string) (*gate.Gate, error) {
	const lifetime = 100 * 365 * 24 * time.Hour
	name := poolName{group, address}
	if known, ok := srv.replicaGates.Load(name); ok {
		return known.(*gate.Gate), nil
	}
	g, err := gate.New(group, gate.Config{})
	if err == nil {
		err = g.Open(gate.Primary{Address: address}, lease.Now().Add(lifetime))
	}
	if err != nil {
		return nil, err
	}
	srv.replicaGates.Store(name, g)
	return g, nil
}

// leaveReplica follows a failed login. A replica may be dead, or still lack the account, so the primary decides. The error that
// it returns makes the caller try again. A full replica's clients are refused, or a burst of reports would fill the primary too.
func (s *session) leaveReplica(ctx context.Context, failure error) error {
	refusal, refused := errors.AsType[*packet.Error](failure)
	if !s.reader.onReplica() || ctx.Err() != nil || refused && refusal.Code == packet.CodeConCount {
		return failure
	}
	s.reader.avoids = time.Now().Add(replicaPause)
	return fmt.Errorf("%w: %v", errReplicaUnusable, failure) // not wrapped: a refusal would end the session
}

// sweep closes the connection of a statement whose replica has fallen silent. The caller holds ctl.mu, and r may be nil.
func (r *reader) sweep(ctl *control) {
	if !r.onReplica() || ctl.backend == nil || !ctl.awaiting.Load() || !r.replica.Silent() {
		return
	}
	if last, _ := r.replica.LastAnswer(); time.Since(last) > replicaSilence {
		_ = ctl.backend.Net.Close() // the session's read fails next
	}
}
