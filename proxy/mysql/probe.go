package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/tcpalive"
)

// dial connects and logs in within d.Timeout.
func (d Dialer) dial(ctx context.Context, address string, p backend.Login) (net.Conn, backend.LoginResult, error) {
	ctx, cancel := context.WithTimeout(ctx, d.withDefaults().Timeout)
	defer cancel()
	nc, res, err := backend.Dial(ctx, d.connect, address, p)
	if p.OriginOptional && errors.Is(err, backend.ErrHeaderRefused) {
		p.Origin = netip.AddrPort{}
		nc, res, err = backend.Dial(ctx, d.connect, address, p)
		res.OriginRefused = true
	}
	if d.Greeted != nil && res.Greeting.Version != "" {
		d.Greeted(greetingOf(res.Greeting))
	}
	return nc, res, err
}

// connect opens a TCP connection that a login may be sent on.
func (d Dialer) connect(ctx context.Context, network, address string) (net.Conn, error) {
	began := time.Now()
	nc, route, err := d.dialTCP(ctx, network, address)
	if err == nil && d.Distances != nil {
		d.Distances.Measure(address, nc, time.Since(began))
	}
	if err != nil || route.Address == "" {
		return nc, err
	}
	if err := d.Vouch(ctx, address, route); err != nil {
		_ = nc.Close() // nothing was sent
		return nil, err
	}
	return nc, nil
}

// redial is how long a probe waits beyond a round trip until it repeats its attempt to connect.
const redial = 100 * time.Millisecond

// dialTCP gives a route only if Vouch must see it.
func (d Dialer) dialTCP(ctx context.Context, network, address string) (nc net.Conn, route resolve.Route, err error) {
	if d.Permit != nil {
		if err := d.Permit(address); err != nil {
			return nil, route, err
		}
	}
	dialer := tcpalive.Dialer()
	dialer.Proves = true
	if d.Distances != nil {
		dialer.Again = redial + d.Distances.To(address)
	}
	switch {
	case d.Dial != nil:
		nc, err = d.Dial(ctx, network, address)
	case d.Vouch == nil:
		nc, err = dialer.Net.DialContext(ctx, network, address)
	default:
		nc, route, err = dialer.Dial(ctx, network, address)
	}
	return nc, route, err
}

// Probe logs in to a server and pings it, within the Dialer's timeout. It returns nil, a *MySQLError if the server
// answered with an error, or an error of the network.
func (d Dialer) Probe(ctx context.Context, address, user, password string) error {
	login := accountOf(User{Name: user, Password: password})
	login.TLS = d.TLS
	if d.ClientAddress && !d.AddressOptional {
		return d.probeHeader(ctx, address, login)
	}
	return d.probe(ctx, address, login)
}

func (d Dialer) probe(ctx context.Context, address string, login backend.Login) error {
	d = d.withDefaults()
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	greeted := d.Greeted
	d.Greeted = nil
	nc, res, err := d.dial(ctx, address, login)
	greeting := greetingOf(res.Greeting)
	if greeted != nil && greeting.Version != "" {
		defer func() { greeted(greeting) }()
	}
	if err != nil {
		return fmt.Errorf("probe %s: %w", address, err)
	}
	kept := false
	defer func() {
		if !kept {
			_ = nc.Close()
		}
	}()
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	l := link.Link{Net: nc, WriteTimeout: time.Minute}
	defer l.Drop()
	if err := ping(&l); err != nil {
		return fmt.Errorf("probe %s: %w", address, err)
	}
	if greeted != nil && backend.IsMySQL8(res.Greeting) { // MySQL's greeting has the flag on, whatever the default
		row, err := askRow(&l, "SELECT @@global.autocommit+0")
		if err != nil {
			return fmt.Errorf("probe %s: ask for its autocommit: %w", address, err)
		}
		greeting.NoAutocommit = greeting.NoAutocommit || row == "0"
	}
	if d.Identified != nil {
		who, err := identify(&l)
		if err != nil {
			return fmt.Errorf("probe %s: ask for its server_id: %w", address, err)
		}
		d.Identified(who)
	}
	if d.Granted != nil {
		if err := askGrants(&l, d.Granted); err != nil {
			return fmt.Errorf("probe %s: ask for the account's privileges: %w", address, err)
		}
	}
	if d.Markers != nil {
		problem, err := markers.Check(func(query string) (string, error) { return askRow(&l, query) }, login.User)
		if err != nil {
			return fmt.Errorf("probe %s: check the account's markers: %w", address, err)
		}
		d.Markers(problem)
	}
	kept = d.Keep != nil && stop()
	if kept {
		d.Keep(&ProbeConn{nc})
	} else {
		l.Quit()
	}
	return nil
}

// ping returns a *MySQLError if the server answers with one.
func ping(l *link.Link) error {
	if err := l.Write([]byte{1, 0, 0, 0, packet.ComPing}); err != nil {
		return fmt.Errorf("send ping: %w", err)
	}
	payload, _, err := l.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return fmt.Errorf("read answer to ping: %w", err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		e, err := packet.ParseERR(payload)
		if err != nil {
			return err
		}
		return e
	}
	_, err = packet.ParseOK(payload)
	return err
}

// Probe is Dialer.Probe with the defaults.
func Probe(ctx context.Context, address, user, password string) error {
	return Dialer{}.Probe(ctx, address, user, password)
}

// Refused reports whether a login failed because the account is refused or needs an unsupported
// feature. A server that is full, blocks the host or shuts down does not count.
func Refused(err error) bool {
	if e, ok := errors.AsType[*MySQLError](err); ok {
		return !slices.Contains(passingRefusals, e.Code)
	}
	return errors.Is(err, backend.ErrUnsupported)
}

// passingRefusals are ER_CON_COUNT_ERROR, ER_SERVER_SHUTDOWN, ER_HOST_IS_BLOCKED, ER_TOO_MANY_USER_CONNECTIONS and
// ER_USER_LIMIT_REACHED.
var passingRefusals = []uint16{1040, 1053, 1129, 1203, 1226}
