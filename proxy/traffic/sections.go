package traffic

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	keeperDialTimeout = time.Second
	// keeperSilence exceeds a keeper's own timeouts, so it ends only connections to a frozen keeper.
	keeperSilence = time.Minute
)

// Sections relays connections of op 0 to a keeper. The keeper serves no other op on such a connection.
type Sections struct {
	From    []netip.Prefix  // the permitted sources; op 0 has no authentication
	Keepers func() []string // addresses, the leader's first
	Files   *relay.Files
	Logger  hclog.Logger
	// Dial connects to a keeper; nil: TCP. The relay needs a *net.TCPConn, or a *tls.Conn directly above one.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	refusals refusals
}

// Serve is the [ingress.Handler] for op 0.
func (s *Sections) Serve(ctx context.Context, c *ingress.Conn) {
	defer c.Close()
	if !relay.Within(s.From, c.Source().Addr()) {
		s.refusals.note(s.Logger, badSource, c.Source(), []any{"see", "--frame-sections-from"})
		return
	}
	if !s.Files.Take(1) {
		s.refusals.note(s.Logger, tooMany, c.Source(), []any{"error", errNoFiles})
		return
	}
	defer s.Files.Give(1)
	c.Established()
	var failures error
	for _, address := range s.Keepers() {
		keeper, err := s.dial(ctx, address)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		if err := join(ctx, c.TCPConn, keeper); err != nil {
			s.Logger.Debug("reset a connection", "source", c.Source(), "reason", err)
		}
		return
	}
	s.refusals.note(s.Logger, unreachable, c.Source(), []any{"error", failures})
}

func join(ctx context.Context, client *net.TCPConn, keeper net.Conn) error {
	if tcp, plain := keeper.(*net.TCPConn); plain {
		return relay.Join(ctx, client, tcp, relay.Options{Idle: keeperSilence})
	}
	return relay.JoinSecure(ctx, client, keeper, relay.Options{Idle: keeperSilence})
}

func (s *Sections) dial(ctx context.Context, address string) (_ net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, keeperDialTimeout)
	defer cancel()
	var conn net.Conn
	if s.Dial != nil {
		conn, err = s.Dial(ctx, address)
	} else {
		conn, err = resolve.Dialer{}.DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, err
	}
	socket := conn
	if secure, ok := conn.(relay.Secure); ok {
		socket = secure.NetConn()
	}
	if _, ok := socket.(*net.TCPConn); !ok {
		return nil, errors.Join(fmt.Errorf("the connection to %s is a %T, which cannot be relayed", address, conn), conn.Close())
	}
	return conn, nil
}
