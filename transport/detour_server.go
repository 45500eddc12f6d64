package transport

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// metaRelay in a Hello asks a follower to relay the connection. An older keeper ignores it, and answers as usual.
	metaRelay = "relay"
	// With the value relayOrAwait, a keeper without a leader delays its answer until it has one, for at most electionWait.
	// Callers that asked again and again would slow the election with their TLS handshakes.
	relayNow     = "now"
	relayOrAwait = "await"
	electionWait = time.Second
	// connectionRelayed is the type of a follower's connection that carries a caller's. metaOrigin is that caller's address.
	connectionRelayed = "relayed"
	metaOrigin        = "origin"

	// relayShare: one in so many of a server's connections may be relayed to the leader.
	relayShare = 4
	// leaderLook is the pause between two checks of who leads.
	leaderLook = 10 * time.Millisecond
)

// Detours makes a keeper relay connections to the leader while it follows, and serve relayed connections.
type Detours struct {
	Leader func() api.LeaderHint // as this keeper knows it
	Peers  *Client               // dials the other keepers, as a keeper
	TLS    *tls.Config           // of the port, for the caller's own handshake; nil: none
}

// carried is a caller's connection within a follower's. It hides the outer connection from [TLSState] and [Unwrap], so that a
// plain caller cannot pass for the follower.
type carried struct {
	net.Conn
	remote net.Addr
}

// RemoteAddr is the caller's address at the leader, and the follower's at the caller.
func (c carried) RemoteAddr() net.Addr { return c.remote }

// mayDetour refuses a stranger, whom the port admits only to enrol.
func (s *Server) mayDetour(p wire.Principal) bool {
	return s.cfg.Detours != nil && (s.cfg.Stranger == nil || !s.cfg.Stranger(p))
}

// originOf returns the address of the caller whose connection a follower relays.
func (s *Server) originOf(follower wire.Principal, meta wire.Meta) (net.Addr, error) {
	if !s.mayDetour(follower) || follower.Role != api.RoleKeeper {
		return nil, api.Errorf(api.Forbidden, "Hello: only a keeper relays a connection, and only to a keeper")
	}
	origin, err := netip.ParseAddrPort(meta.Get(metaOrigin))
	if err != nil {
		return nil, api.Errorf(api.BadRequest, "Hello: the origin %.64q of a relayed connection is no IP address and port", meta.Get(metaOrigin))
	}
	return net.TCPAddrFromAddrPort(origin), nil
}

// relayFor connects to the leader for an accepted caller, if it can, and revises the usual answer to the Hello. wish is the
// value of metaRelay. endRelay must follow a connection.
func (s *Server) relayFor(ctx context.Context, caller wire.Principal, wish string, usual []byte) (leader net.Conn, answer []byte, err error) {
	var hello api.HelloAnswer
	if !s.mayDetour(caller) || json.Unmarshal(usual, &hello) != nil {
		return nil, usual, nil
	}
	waiting, cancel := context.WithTimeout(ctx, electionWait)
	defer cancel()
	if hello.Leader.Address != "" && hello.Leader.ID != hello.MemberID {
		leader, err = s.beginRelay(ctx, hello.Leader, caller.Remote)
		if err != nil {
			s.cfg.Logger.Debug("cannot relay a connection to the leader", "remote", caller.Remote, "error", err)
		}
	}
	hello.Relays = leader != nil
	for !hello.Relays && wish == relayOrAwait {
		hello.Leader = s.cfg.Detours.Leader()
		if hello.Leader.ID != "" || !wait.Sleep(waiting, leaderLook) {
			break
		}
	}
	answer, err = json.Marshal(hello)
	return leader, answer, err
}

// beginRelay dials the leader. It gives up when this keeper stops following it, so that the caller learns of an election.
func (s *Server) beginRelay(ctx context.Context, leader api.LeaderHint, origin net.Addr) (net.Conn, error) {
	select {
	case s.relays <- struct{}{}:
	default:
		return nil, fmt.Errorf("%d connections are relayed already", cap(s.relays))
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for wait.Sleep(ctx, leaderLook) && s.cfg.Detours.Leader().ID == leader.ID {
		}
		cancel()
	})
	conn, err := s.cfg.Detours.Peers.Stream(ctx, leader.Address, connectionRelayed, wire.Meta{}.With(metaOrigin, origin.String()))
	if err != nil {
		<-s.relays
	}
	return conn, err
}

func (s *Server) endRelay(leader net.Conn) {
	leader.Close()
	<-s.relays
}

// splice copies bytes both ways. The end of either connection closes the other, because the leader takes a closed connection
// for an ended process. Both ends send pings, so a direction that is silent for FrameTimeout is dead.
func (s *Server) splice(caller, leader net.Conn) {
	pass := func(to, from net.Conn) {
		_, err := io.Copy(timed{to, s.cfg.WriteTimeout}, timed{from, s.cfg.FrameTimeout})
		s.cfg.Logger.Debug("a relayed connection ended", "remote", from.RemoteAddr(), "reason", err)
		to.Close()
		from.Close()
	}
	var back sync.WaitGroup
	back.Go(func() { pass(caller, leader) })
	pass(leader, caller)
	back.Wait()
}

// timed gives each read and each write a deadline.
type timed struct {
	conn  net.Conn
	limit time.Duration
}

func (t timed) Read(b []byte) (int, error) {
	if err := t.conn.SetReadDeadline(time.Now().Add(t.limit)); err != nil {
		return 0, err
	}
	return t.conn.Read(b)
}

func (t timed) Write(b []byte) (int, error) {
	if err := t.conn.SetWriteDeadline(time.Now().Add(t.limit)); err != nil {
		return 0, err
	}
	return t.conn.Write(b)
}

// unpack does the caller's TLS handshake, if it begins one, and reads its Hello. Only op 2 is served: the port's other protocols
// admit callers by their addresses.
func (s *Server) unpack(relayed carried) (conn net.Conn, hello []byte, err error) {
	if err := relayed.SetDeadline(time.Now().Add(s.cfg.FrameTimeout)); err != nil {
		return nil, nil, err
	}
	head := make([]byte, len(prefixTLS))
	if _, err := io.ReadFull(relayed, head); err != nil {
		return nil, nil, err
	}
	conn = &readAhead{Conn: relayed, unread: head}
	if config := s.cfg.Detours.TLS; config != nil && string(head) == prefixTLS {
		conn = tls.Server(conn, config)
	}
	h, hello, err := wire.ReadFrame(conn, nil)
	if err == nil && h.Op != wire.OpInvoke {
		err = fmt.Errorf("op %d is not served through a follower", h.Op)
	}
	return conn, hello, err
}
