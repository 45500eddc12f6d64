package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	preambleTimeout = 5 * time.Second // absolute, from accept to reply
	dialTimeout     = time.Second     // to connect and to be accepted
	maxHandshakes   = 64              // connections whose preamble is awaited
	maxRaftConns    = 256             // accepted and not yet closed
	maxAcceptDelay  = time.Second     // between failing Accepts
)

// stream is raft's StreamLayer, with a preamble on every connection. Close also
// closes all connections, because raft's transport leaves accepted ones open.
type stream struct {
	listener net.Listener
	dial     func(ctx context.Context, address string) (net.Conn, error)
	local    advertised
	self     string                         // own member id
	cluster  func() string                  // own cluster id, empty when unknown
	judge    func(p preamble) preambleReply // accepts or refuses an incoming connection

	incarnation string                 // this node's incarnation
	known       func(id string) string // incarnation of a member, empty when unknown
	older       func(known string)     // called when a peer finds this directory outdated

	foreign func(api.ForeignKeeper) // called on a refusal between two groups
	name    func(id string) string  // returns a member's name, or "" if it is unknown

	stall time.Duration // longest silence in the middle of an RPC
	log   hclog.Logger

	accepted chan net.Conn
	open     context.Context // ends with Close
	cancel   context.CancelFunc
	owned    sync.WaitGroup
	dials    sync.Map // has each *pendingDial as a key

	mu      sync.Mutex
	waiting []*trackedConn // connections that have yet to send their preamble, the oldest first
	conns   map[*trackedConn]struct{}
	closed  bool
}

// advertised is the address that raft knows this node by.
type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// start accepts connections until Close.
func (s *stream) start() {
	s.accepted = make(chan net.Conn)
	s.open, s.cancel = context.WithCancel(context.Background())
	s.conns = make(map[*trackedConn]struct{})
	s.owned.Go(s.acceptLoop)
}

// Addr is the advertised address: raft puts it into votes and headers.
func (s *stream) Addr() net.Addr { return s.local }

// Accept yields connections whose preamble was accepted.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case <-s.open.Done():
		return nil, net.ErrClosed
	}
}

// Close closes the listener and every connection, and waits for the handshakes.
func (s *stream) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.cancel()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	err := s.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	for c := range conns {
		_ = c.Conn.Close() // raft's goroutines see it and end
	}
	s.owned.Wait()
	return err
}

func (s *stream) acceptLoop() {
	wait.Accept(s.open, wait.Backoff{Min: 5 * time.Millisecond, Max: maxAcceptDelay}, s.listener.Accept, s.admit, func(err error, _ bool) {
		s.log.Warn("cannot accept Raft connections", "error", err)
	})
	if s.open.Err() == nil {
		s.log.Warn("the Raft listener was closed before the node: no other keeper can reach this one")
	}
}

// admit starts the handshake of an accepted connection.
func (s *stream) admit(c net.Conn) {
	t := s.track(c)
	if t == nil {
		_ = c.Close()
		return
	}
	if oldest := s.await(t); oldest != nil {
		s.log.Warn("too many Raft connections without a preamble: the one that has waited longest is closed", "remote", oldest.RemoteAddr())
		_ = oldest.Close()
	}
	s.owned.Go(func() {
		defer s.awaited(t)
		s.handshake(t)
	})
}

// await registers a connection whose preamble is pending. At the limit it
// returns the oldest for eviction. A keeper sends its preamble at once, so
// silent clients cannot keep it out.
func (s *stream) await(c *trackedConn) (oldest *trackedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) >= maxHandshakes {
		oldest = s.waiting[0]
		s.waiting = s.waiting[1:]
	}
	s.waiting = append(s.waiting, c)
	return oldest
}

func (s *stream) awaited(c *trackedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(w *trackedConn) bool { return w == c })
}

// handshake reads and judges the preamble and hands the connection to raft.
func (s *stream) handshake(c *trackedConn) {
	_ = c.SetDeadline(time.Now().Add(preambleTimeout)) // fails only on a closed connection, as the read will
	p, err := readPreamble(c)
	v := accepted
	switch {
	case errors.Is(err, errPreambleVersion):
		v = otherVersion
	case err != nil:
		if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
			s.log.Warn("refused a connection on the Raft port", "remote", c.RemoteAddr(), "error", err)
		}
		_ = c.Close()
		return
	default:
		v, err = s.vet(c.Conn, p)
	}
	why := err
	answer := []byte{byte(v)}
	if v == olderSender {
		answer = appendText(answer, s.known(p.sender))
	}
	_, err = c.Write(answer)
	if v == otherCluster || v == notMember {
		host, _, _ := net.SplitHostPort(c.RemoteAddr().String()) // empty for a non-TCP address
		s.foreign(api.ForeignKeeper{MemberID: p.sender, Address: host, ClusterID: p.cluster})
	}
	if v != accepted {
		reason := v.refusal()
		if v == otherName || v == needsProof {
			reason = why.Error()
		}
		s.log.Warn("refused a Raft connection", "remote", c.RemoteAddr(), "reason", reason, "cluster", p.cluster, "sender", p.sender, "addressee", p.addressee)
	}
	if v != accepted || err != nil {
		_ = c.Close()
		return
	}
	_ = c.SetDeadline(time.Time{})
	select {
	case s.accepted <- &inbound{Conn: c, stall: s.stall, log: s.log}:
	case <-s.open.Done():
		_ = c.Close()
	}
}

// refusal words the reply for the acceptor's log.
func (v preambleReply) refusal() string {
	switch v {
	case otherCluster:
		return "the sender belongs to another cluster: one of the two was recovered alone, or an address is wrong. `zeroctl status` says what to do"
	case notAddressee:
		return "it is meant for another member: this address was that member's, or its data directory was lost"
	case otherVersion:
		return "unknown version of the preamble: upgrade this keeper"
	case notMember:
		return "the sender is not a member of this group: it was removed, or this group was recovered without it. Run `zerokeeper reset` to let it join as a new member"
	case olderHere:
		return "the sender knows a later start of this data directory"
	case olderSender:
		return "the sender runs on an older copy of its data directory"
	case secondSender:
		return "another process answers as that member, so the sender runs on a copy of its data directory: turn the sender's host off"
	default:
		return "none"
	}
}

// target combines a member id and an address into a raft address. Dial thus
// knows the addressee, and raft's pool never mixes up members' connections.
func target(id, address string) raft.ServerAddress {
	return raft.ServerAddress(id + "@" + address)
}

// Dial connects to a target and waits for the reply. Close ends all dials, because
// raft's shutdown waits for several in a row to a silent host.
func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	t, err := s.connect(address, timeout)
	if err != nil {
		return nil, err
	}
	return &outbound{trackedConn: t, redial: func() (*trackedConn, error) { return s.connect(address, timeout) }}, nil
}

func (s *stream) connect(address raft.ServerAddress, timeout time.Duration) (*trackedConn, error) {
	id, hostport, ok := strings.Cut(string(address), "@")
	if !ok {
		return nil, fmt.Errorf("dial keeper %s: no member is known at this address", address)
	}
	ctx, cancel := context.WithTimeout(s.open, min(timeout, dialTimeout))
	defer cancel()
	pending := &pendingDial{raft.ServerID(id), cancel}
	s.dials.Store(pending, nil)
	defer s.dials.Delete(pending)
	c, err := s.dial(ctx, hostport)
	if err != nil {
		return nil, fmt.Errorf("dial keeper %s: %w", hostport, err)
	}
	t := s.track(c)
	if t == nil {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	t.asking.Store(true)
	if err = s.fits(c, id); err == nil {
		err = s.introduce(ctx, t, id)
	}
	if err != nil {
		_ = t.Close()
		if errors.Is(err, errOtherCluster) {
			s.foreign(api.ForeignKeeper{MemberID: id, Address: hostport})
		}
		return nil, fmt.Errorf("dial keeper %s: %w", hostport, err)
	}
	return t, nil
}

func (s *stream) introduce(ctx context.Context, c net.Conn, addressee string) error {
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	p := preamble{cluster: s.cluster(), sender: s.self, addressee: addressee, incarnation: s.incarnation, known: s.known(addressee)}
	if _, err := c.Write(p.append(nil)); err != nil {
		return fmt.Errorf("write Raft preamble: %w", err)
	}
	var answer [1]byte
	if _, err := io.ReadFull(c, answer[:]); err != nil {
		return fmt.Errorf("await answer to the Raft preamble: %w", err)
	}
	if v := preambleReply(answer[0]); v >= repliesKnown {
		return fmt.Errorf("refused for a reason (%d) that this version does not know", v)
	} else if v != accepted {
		if v == olderSender {
			known, err := readField(c)
			if err != nil {
				return fmt.Errorf("refused: %s: %w", v, err)
			}
			s.older(known)
		}
		if v == otherCluster {
			return fmt.Errorf("refused: %w", errOtherCluster)
		}
		return fmt.Errorf("refused: %s", v)
	}
	return c.SetDeadline(time.Time{})
}

// track notes a connection so that Close can close it; nil when the stream is
// closed or has too many.
func (s *stream) track(c net.Conn) *trackedConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.conns) >= maxRaftConns {
		return nil
	}
	t := &trackedConn{Conn: c, owner: s}
	s.conns[t] = struct{}{}
	return t
}

type trackedConn struct {
	net.Conn
	owner  *stream
	asking atomic.Bool // a dialled connection waits for an answer
}

func (t *trackedConn) Close() error {
	t.owner.mu.Lock()
	delete(t.owner.conns, t)
	t.owner.mu.Unlock()
	return t.Conn.Close()
}
