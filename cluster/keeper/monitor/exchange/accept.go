package exchange

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	maxConnections   = 512              // of one lane
	handshakeTimeout = 10 * time.Second // until the first byte, or the end of a TLS handshake
	acceptPause      = 100 * time.Millisecond
)

// acceptedConn is a caller's connection, which the lane may evict until its request has arrived.
type acceptedConn struct {
	caller
	evict context.CancelFunc
	gate  Gate // nil: none
}

// connections bounds a lane's accepted connections. At the limit, the oldest connection without a request makes room.
type connections struct {
	mu     sync.Mutex
	open   int
	silent newcomers.List[*acceptedConn]
}

func (c *connections) admit(v *acceptedConn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open >= maxConnections {
		oldest, ok := c.silent.Yield(newcomers.Patience)
		if !ok {
			return false
		}
		oldest.evict()
	}
	c.open++
	c.silent.Add(v)
	return true
}

func (c *connections) heard(v *acceptedConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent.Remove(v)
}

func (c *connections) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
}

// accept serves a listener until ctx ends. It never waits for room, because Raft may share the port.
func (s *Server) accept(ctx context.Context, l net.Listener, gate Gate) {
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var running sync.WaitGroup
	defer running.Wait()
	admit := func(conn net.Conn) {
		ctx, cancel := context.WithCancel(ctx)
		v := &acceptedConn{caller: callerAt(conn.RemoteAddr()), evict: cancel, gate: gate}
		lane := s.laneOf(v.address)
		if !lane.connections.admit(v) {
			s.metrics.dropped.WithLabelValues(dropBusy).Inc()
			cancel()
			conn.Close()
			return
		}
		running.Go(func() {
			defer cancel()
			defer lane.connections.leave()
			link := lane.open(ctx, conn)
			defer link.close()
			if err := s.converse(ctx, link, v); err != nil {
				s.dropped(ctx, v.caller, err)
			}
		})
	}
	wait.Accept(ctx, wait.Backoff{Min: acceptPause, Max: acceptPause}, l.Accept, admit, func(err error, _ bool) {
		s.contacts.stranger(kindAddress, l.Addr().String(), caller{}, err)
	})
}

func (s *Server) laneOf(address netip.Addr) *lane {
	if slices.ContainsFunc(s.cfg.Cluster.State().MonitorProxies(), func(p *fsm.MonitorProxy) bool { return allows(p.Allow, address) }) {
		return s.proxies
	}
	return s.others
}

// converse answers the one request of a connection.
func (s *Server) converse(ctx context.Context, l *link, v *acceptedConn) error {
	s.switches.wait(ctx, s.cfg.Cluster.State())
	if l.lane == s.proxies {
		l.parts = s.activeParts(ctx, l, v)
	}
	m, err := s.readRequest(l, v)
	l.lane.connections.heard(v)
	if err != nil {
		return err
	}
	if v.gate != nil {
		if err := v.gate.Admit(l.conn.RemoteAddr()); err != nil {
			s.contacts.stranger(kindAddress, v.caller.String(), v.caller, err)
			return l.send(l.frame.Flags, &zabbix.Message{Response: zabbix.Failed, Info: err.Error()})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	var answer any
	switch m.Request {
	case zabbix.ProxyHeartbeat, zabbix.ProxyConfig, zabbix.ProxyData:
		answer, err = s.serveProxy(ctx, v.caller, m)
	case zabbix.ActiveChecks:
		answer, err = s.serveChecks(ctx, v.caller, m)
	case zabbix.AgentHeartbeat: // the agent's request for its checks shows whether its host is known
	case zabbix.AgentData, zabbix.SenderData:
		answer, err = s.serveValues(ctx, v.caller, m)
	default:
		return fmt.Errorf("%w: the keepers do not serve the request %.64q", zabbix.ErrMessage, m.Request)
	}
	s.metrics.request(m.Request, err)
	if answer == nil {
		return nil
	}
	return l.send(l.frame.Flags, answer)
}

func (s *Server) readRequest(l *link, v *acceptedConn) (*zabbix.Message, error) {
	if err := l.conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, err
	}
	conn, certificate, err := s.credentials.accept(l.conn)
	if err != nil {
		return nil, err
	}
	l.conn, v.certificate = conn, certificate
	return l.receive()
}

// dropped records why a connection got no answer.
func (s *Server) dropped(ctx context.Context, from caller, err error) {
	reason := dropNetwork
	switch {
	case ctx.Err() != nil: // evicted, or the port closes
		s.metrics.dropped.WithLabelValues(dropBusy).Inc()
		return
	case errors.Is(err, zabbix.ErrBusy):
		reason = dropBusy
	case errors.Is(err, zabbix.ErrTooLarge):
		reason, err = dropTooLarge, fmt.Errorf("%w; see --zabbix-max-frame", err)
	case errors.Is(err, zabbix.ErrFrame), errors.Is(err, zabbix.ErrMessage):
		reason = dropMalformed
	case errors.Is(err, errHandshake):
		reason = dropTLS
	case errors.Is(err, io.EOF):
		return // a check of the port
	}
	s.metrics.dropped.WithLabelValues(reason).Inc()
	s.contacts.stranger(kindAddress, from.String(), from, err)
	s.unread(from, err)
}
