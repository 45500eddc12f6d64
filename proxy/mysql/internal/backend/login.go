package backend

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// ErrUnsupported: a server or account that this version of the proxy cannot use.
var ErrUnsupported = errors.New("not supported")

const (
	// capAuth shapes only the login, so each side of the proxy negotiates it separately.
	capAuth = packet.CapSecureConn | packet.CapPluginAuth | packet.CapAuthLenenc
	// capFormat shapes the relayed packets, so client and server must agree on it.
	capFormat = packet.CapProtocol41 | packet.CapSessionTrack | packet.CapDeprecateEOF | packet.CapMultiResults | packet.CapPSMultiResults |
		packet.CapQueryAttributes
)

// Login is how to log in to a server.
type Login struct {
	User, Password string
	Caps           uint32 // the client's; the server must support those that shape results
	Extended       uint32 // likewise, for MariaDB's capabilities
	MaxPacket      uint32
	Collation      byte
	ChangedTo      *uint16 // collation to change to by COM_CHANGE_USER; nil: none
	Database       string
	Attrs          []byte
	TLS            *tls.Config // nil: the connection is not encrypted
	ClearClient    bool        // the client has no TLS, so the caller must check that the account needs none
	Track          bool        // ask for session tracking, even if the client did not

	Key            string         // replaces Password for mysql_native_password; see RecoverKey
	Origin         netip.AddrPort // the client's address, sent in a PROXY header if it is valid
	OriginOptional bool           // log in again without it if the server refuses the header
	OwnOrigin      bool           // send a PROXY header with this connection's own address

	BeforeAuth func() // may delay the packet with which the server looks the account up; may be nil

	// These are for Conn.Begin.
	Pooled bool                // prepare the connection for Renew
	SetUp  func(*Batch)        // adds a session's first statements; nil: Status stays that of the login
	Check  func(*Batch, Login) // adds a question that may refuse the login; may be nil
}

// LoginResult is what a server has said during a login.
type LoginResult struct {
	Greeting packet.Greeting // Version is empty if the server did not greet
	Extended uint32
	ThreadID uint32
	Caps     uint32 // agreed
	Status   uint16
	Welcome  Welcome

	OriginRefused bool // the server sees the proxy's address after all

	auth Authentication // for Renew
}

// Dial connects and logs in, until ctx ends. The error is
// a *packet.Error if the server refuses, and otherwise a network error or ErrUnsupported.
func Dial(ctx context.Context, connect func(ctx context.Context, network, address string) (net.Conn, error), address string, p Login) (net.Conn, LoginResult, error) {
	nc, err := connect(ctx, "tcp", address)
	if err != nil {
		return nil, LoginResult{}, fmt.Errorf("connect: %w", err)
	}
	nc = link.Prompt(nc)
	stop := context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })
	l := link.Link{Net: nc, WriteTimeout: time.Minute}
	defer l.Drop()
	if p.TLS != nil {
		p.TLS = serverTLS(p.TLS, address)
	}
	res, err := login(ctx, &l, p)
	err = explainHeader(&l, p, err)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = nc.Close() // err is the failure to report
		return nil, res, fmt.Errorf("log in to %s: %w", address, err)
	}
	return l.Net, res, nil
}

// login performs the client's side of the handshake. It may wrap l.nc in TLS.
func login(ctx context.Context, l *link.Link, p Login) (LoginResult, error) {
	payload, seq, err := l.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return LoginResult{}, fmt.Errorf("read greeting: %w", err)
	}
	g, err := packet.ParseGreeting(payload)
	if err != nil {
		return LoginResult{}, err
	}
	res := LoginResult{Greeting: g, Extended: p.Extended, ThreadID: g.ConnectionID}
	want := p.Caps &^ (capAuth | packet.CapConnectWithDB | packet.CapConnectAttrs)
	if missing, ext := want&capFormat&^g.Caps, p.Extended&^g.Extended; missing|ext != 0 {
		return res, fmt.Errorf("%w: server %s lacks capabilities %#x, %#x that the client was promised", ErrUnsupported, g.Version, missing, ext)
	}
	want |= packet.CapLongPassword | packet.CapProtocol41 | packet.CapSecureConn
	want |= (packet.CapPluginAuth | packet.CapAuthLenenc) & g.Caps
	if p.Track && (IsMariaDB(g) || IsMySQL8(g)) {
		want |= packet.CapSessionTrack
	}
	if p.Attrs != nil {
		want |= packet.CapConnectAttrs
	}
	if p.Database != "" {
		want |= packet.CapConnectWithDB
	}
	if p.TLS != nil {
		if g.Caps&packet.CapSSL == 0 {
			return res, fmt.Errorf("%w: server %s offers no TLS, which its host group needs (tls)", ErrUnsupported, g.Version)
		}
		want |= packet.CapSSL
	}
	if p.Extended != 0 {
		want &^= packet.CapLongPassword
	}
	res.Caps = want & (g.Caps | packet.CapLongPassword)
	header, err := originHeader(l.Net, g, p) // goes with the first packet, so that a refusal cannot break a second write
	if err != nil {
		return res, err
	}
	a := Authentication{Password: p.Password, key: p.Key, salt: g.Salt, Plugin: g.Plugin}
	if !a.known() || a.key != "" {
		a.Plugin = packet.PluginNative // the server asks for another if it must
	}
	r := packet.HandshakeResponse{Caps: res.Caps, Extended: p.Extended, MaxPacket: p.MaxPacket, Collation: uint16(p.Collation), User: p.User,
		Database: p.Database, Plugin: a.Plugin, Attrs: p.Attrs}
	if p.TLS != nil {
		if err := l.Write(packet.AppendPacket(header, seq+1, packet.AppendTLSRequest(nil, r))); err != nil {
			return res, fmt.Errorf("ask for TLS: %w", err)
		}
		if a.certificate, err = encryptTo(ctx, l, p.TLS, g.Version); err != nil {
			return res, err
		}
		a.trusted = p.TLS.RootCAs != nil
		seq, header = seq+1, nil
	}
	if r.Auth, err = a.response(); err != nil {
		return res, err
	}
	if p.BeforeAuth != nil {
		p.BeforeAuth()
	}
	if err := l.Write(packet.AppendPacket(header, seq+1, packet.AppendHandshakeResponse(nil, r))); err != nil {
		return res, fmt.Errorf("send handshake response: %w", err)
	}
	res.Status, err = a.Run(l)
	if err == nil && p.ChangedTo != nil {
		res.Status, err = changeCollation(l, r, *p.ChangedTo, &a)
	}
	res.Welcome, res.auth = a.welcome, a
	return res, err
}

// changeCollation repeats a login as COM_CHANGE_USER, which has room for collations above 255. A
// later COM_RESET_CONNECTION also depends on the server having seen that command, which undoes init_connect too.
func changeCollation(l *link.Link, r packet.HandshakeResponse, collation uint16, a *Authentication) (status uint16, err error) {
	r.Collation = collation
	r.Auth, r.Plugin = nil, "" // forces a new challenge
	if err := l.Write(packet.AppendPacket(nil, 0, packet.AppendChangeUser(nil, r))); err != nil {
		return 0, fmt.Errorf("send change user: %w", err)
	}
	return a.Run(l)
}
