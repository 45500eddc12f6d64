package mysql

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// errUnsupported: a server or account that this version of the proxy cannot use.
var errUnsupported = errors.New("not supported")

// loginParams is how to log in to a server.
type loginParams struct {
	user, password string
	caps           uint32 // the client's; the server must support those that shape results
	extended       uint32 // likewise, for MariaDB's capabilities
	maxPacket      uint32
	collation      byte
	changedTo      *uint16 // collation to change to by COM_CHANGE_USER; nil: none
	database       string
	attrs          []byte
	tls            *tls.Config // nil: the connection is not encrypted
	track          bool        // ask for session tracking, even if the client did not
}

type loginResult struct {
	greeting ServerGreeting
	threadID uint32
	caps     uint32 // agreed
	status   uint16
	welcome  welcome
}

// keepAlive detects a vanished peer within about 30 s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 4}

const unackedTimeout = 30 * time.Second

// dial connects and logs in within d.Timeout. The error is a *MySQLError if the server refuses, and
// otherwise a network error or errUnsupported.
func (d Dialer) dial(ctx context.Context, address string, p loginParams) (net.Conn, loginResult, error) {
	d = d.withDefaults()
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	connect := d.Dial
	if connect == nil {
		connect = (&net.Dialer{KeepAliveConfig: keepAlive, Control: limitUnacked}).DialContext
	}
	nc, err := connect(ctx, "tcp", address)
	if err != nil {
		return nil, loginResult{}, fmt.Errorf("connect: %w", err)
	}
	nc = prompt(nc)
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	l := link{nc: nc, writeTimeout: time.Minute}
	defer l.drop()
	if p.tls != nil {
		p.tls = serverTLS(p.tls, address)
	}
	res, err := login(ctx, &l, p)
	if d.Greeted != nil && res.greeting.Version != "" {
		d.Greeted(res.greeting)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = nc.Close() // err is the failure to report
		return nil, res, fmt.Errorf("log in to %s: %w", address, err)
	}
	return l.nc, res, nil
}

// login performs the client's side of the handshake. It may wrap l.nc in TLS.
func login(ctx context.Context, l *link, p loginParams) (loginResult, error) {
	payload, seq, err := l.readPayload(packet.MaxLoginPacket)
	if err != nil {
		return loginResult{}, fmt.Errorf("read greeting: %w", err)
	}
	g, err := packet.ParseGreeting(payload)
	if err != nil {
		return loginResult{}, err
	}
	res := loginResult{greeting: greetingOf(g), threadID: g.ConnectionID}
	want := p.caps &^ (capAuth | packet.CapConnectWithDB | packet.CapConnectAttrs)
	if missing, ext := want&capFormat&^g.Caps, p.extended&^g.Extended; missing|ext != 0 {
		return res, fmt.Errorf("%w: server %s lacks capabilities %#x, %#x that the client was promised", errUnsupported, g.Version, missing, ext)
	}
	want |= packet.CapLongPassword | packet.CapProtocol41 | packet.CapSecureConn
	want |= (packet.CapPluginAuth | packet.CapAuthLenenc) & g.Caps
	if p.track && (res.greeting.mariaDB() || res.greeting.mysql8()) {
		want |= packet.CapSessionTrack
	}
	if p.attrs != nil {
		want |= packet.CapConnectAttrs
	}
	if p.database != "" {
		want |= packet.CapConnectWithDB
	}
	if p.tls != nil {
		if g.Caps&packet.CapSSL == 0 {
			return res, fmt.Errorf("%w: server %s offers no TLS, which its host group needs (tls)", errUnsupported, g.Version)
		}
		want |= packet.CapSSL
	}
	if p.extended != 0 {
		want &^= packet.CapLongPassword
	}
	res.caps = want & (g.Caps | packet.CapLongPassword)
	a := authentication{password: p.password, salt: g.Salt, plugin: g.Plugin}
	if !a.known() {
		a.plugin = packet.PluginNative // the server asks for another if it must
	}
	r := packet.HandshakeResponse{Caps: res.caps, Extended: p.extended, MaxPacket: p.maxPacket, Collation: uint16(p.collation), User: p.user,
		Database: p.database, Plugin: a.plugin, Attrs: p.attrs}
	if p.tls != nil {
		if err := l.write(packet.AppendPacket(nil, seq+1, packet.AppendTLSRequest(nil, r))); err != nil {
			return res, fmt.Errorf("ask for TLS: %w", err)
		}
		if a.certificate, err = encryptTo(ctx, l, p.tls); err != nil {
			return res, err
		}
		a.trusted = p.tls.RootCAs != nil
		seq++
	}
	if r.Auth, err = a.response(); err != nil {
		return res, err
	}
	if err := l.write(packet.AppendPacket(nil, seq+1, packet.AppendHandshakeResponse(nil, r))); err != nil {
		return res, fmt.Errorf("send handshake response: %w", err)
	}
	res.status, err = a.run(l)
	if err == nil && p.changedTo != nil && *p.changedTo != uint16(p.collation) {
		res.status, err = changeCollation(l, r, *p.changedTo, &a)
	}
	res.welcome = a.welcome
	return res, err
}

// changeCollation repeats a login as COM_CHANGE_USER, which has room for collations above 255. A
// later COM_RESET_CONNECTION also depends on the server having seen that command.
func changeCollation(l *link, r packet.HandshakeResponse, collation uint16, a *authentication) (status uint16, err error) {
	r.Collation = collation
	r.Auth, r.Plugin = nil, "" // forces a new challenge
	if err := l.write(packet.AppendPacket(nil, 0, packet.AppendChangeUser(nil, r))); err != nil {
		return 0, fmt.Errorf("send change user: %w", err)
	}
	return a.run(l)
}

// Probe logs in to a server and pings it, within the Dialer's timeout. It returns nil, a *MySQLError if the server
// answered with an error, or an error of the network.
func (d Dialer) Probe(ctx context.Context, address, user, password string) error {
	d = d.withDefaults()
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	greeted := d.Greeted
	d.Greeted = nil
	nc, res, err := d.dial(ctx, address, loginParams{user: user, password: password, collation: 45, maxPacket: 1 << 24, tls: d.TLS})
	if greeted != nil && res.greeting.Version != "" {
		defer func() { greeted(res.greeting) }()
	}
	if err != nil {
		return fmt.Errorf("probe %s: %w", address, err)
	}
	defer func() { _ = nc.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	l := link{nc: nc, writeTimeout: time.Minute}
	defer l.drop()
	if err := l.write([]byte{1, 0, 0, 0, packet.ComPing}); err != nil {
		return fmt.Errorf("probe %s: send ping: %w", address, err)
	}
	payload, _, err := l.readPayload(packet.MaxLoginPacket)
	if err != nil {
		return fmt.Errorf("probe %s: read answer to ping: %w", address, err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		e, err := packet.ParseERR(payload)
		if err != nil {
			return fmt.Errorf("probe %s: %w", address, err)
		}
		return fmt.Errorf("probe %s: %w", address, e)
	}
	if _, err := packet.ParseOK(payload); err != nil {
		return fmt.Errorf("probe %s: %w", address, err)
	}
	if greeted != nil && res.greeting.mysql8() { // MySQL's greeting has the flag on, whatever the default
		row, err := l.askRow("SELECT @@global.autocommit+0")
		if err != nil {
			return fmt.Errorf("probe %s: ask for its autocommit: %w", address, err)
		}
		res.greeting.NoAutocommit = res.greeting.NoAutocommit || row == "0"
	}
	if d.Identified != nil {
		who, err := l.identify()
		if err != nil {
			return fmt.Errorf("probe %s: ask for its server_id: %w", address, err)
		}
		d.Identified(who)
	}
	if d.Granted != nil {
		if err := l.askGrants(d.Granted); err != nil {
			return fmt.Errorf("probe %s: ask for the account's privileges: %w", address, err)
		}
	}
	l.quit()
	return nil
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
	return errors.Is(err, errUnsupported)
}

// passingRefusals are ER_CON_COUNT_ERROR, ER_SERVER_SHUTDOWN, ER_HOST_IS_BLOCKED, ER_TOO_MANY_USER_CONNECTIONS and
// ER_USER_LIMIT_REACHED.
var passingRefusals = []uint16{1040, 1053, 1129, 1203, 1226}
