package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// handshake greets the client and logs it in.
func (s *session) handshake(ctx context.Context) error {
	cfg := &s.srv.cfg
	if err := s.client.Net.SetDeadline(time.Now().Add(cfg.Handshake)); err != nil {
		return fmt.Errorf("set deadline: %w", err)
	}
	if s.stopped() != stopNone {
		return errStopped
	}
	// The link must not replace the deadline of the whole handshake.
	s.client.WriteTimeout = 0
	if cfg.AwaitGreeting != nil {
		cfg.AwaitGreeting(ctx)
	}
	as := cfg.greets()
	relayed := capAdvertised
	if as.QueryAttributes {
		relayed |= packet.CapQueryAttributes
	}
	offered := relayed | packet.CapCompress | packet.CapZstd
	if s.srv.tls != nil {
		offered |= packet.CapSSL
	}
	extended := as.Extended & extAdvertised
	if extended != 0 {
		offered &^= packet.CapLongPassword // announces the extended capabilities
	}
	g := packet.Greeting{Version: as.Version, ConnectionID: s.id, Salt: s.salt, Caps: offered, Extended: extended,
		Collation: as.Collation, Status: as.status(), Plugin: packet.PluginNative}
	if err := s.client.Write(packet.AppendPacket(nil, 0, packet.AppendGreeting(nil, g))); err != nil {
		return fmt.Errorf("send greeting: %w", err)
	}
	if s.srv.balanced(s.client.Net.RemoteAddr()) {
		if err := s.readOrigin(); err != nil {
			return err
		}
	}
	payload, seq, err := s.client.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return fmt.Errorf("read handshake response: %w", err)
	}
	if s.srv.tls != nil && packet.IsTLSRequest(payload) {
		if err := s.encrypt(ctx); err != nil {
			return err
		}
		if payload, seq, err = s.client.ReadPayload(packet.MaxLoginPacket); err != nil {
			return fmt.Errorf("read encrypted handshake response: %w", err)
		}
	}
	r, err := packet.ParseHandshakeResponse(payload)
	if err != nil {
		return errors.Join(err, s.sendError(seq, errBadHandshake))
	}
	s.caps, s.extended = r.Caps&relayed, r.Extended&extended
	s.maxPacket = r.MaxPacket
	s.collation = byte(r.Collation)
	seq, err = s.authenticate(ctx, r, seq)
	if err != nil {
		return err
	}
	s.state = sessionState{db: r.Database, limit: cfg.MaxStateBytes}
	s.presume()
	s.believe(g.Status)
	if err := s.finishLogin(ctx, seq); err != nil {
		return err
	}
	s.compress(r.Caps)
	if err := s.client.Net.SetDeadline(time.Time{}); err != nil {
		return fmt.Errorf("clear deadline: %w", err)
	}
	s.client.WriteTimeout = cfg.WriteTimeout
	return nil
}

var errBadHandshake = packet.Errorf(packet.CodeHandshake, packet.StateConnectionFailure, "Bad handshake")

// authenticate checks the password and sets the session's user. It returns the sequence id of the
// client's last packet. On a refusal, authenticate sends the error to the client.
func (s *session) authenticate(ctx context.Context, r packet.HandshakeResponse, seq byte) (byte, error) {
	response, plugin := r.Auth, packet.PluginNative
	configured, known := s.srv.cfg.Directory.LookupUser(r.User)
	if r.Caps&packet.CapPluginAuth != 0 && r.Plugin != packet.PluginNative {
		// The client began with another plugin, or with none. MySQL 9's clients need
		// caching_sha2_password.
		if r.Plugin == packet.PluginCachingSHA2 && !configured.Hashed {
			plugin = r.Plugin
		}
		var err error
		if response, seq, err = s.challenge(plugin, seq); err != nil {
			return seq, err
		}
	}
	if !known {
		configured.Password = "no such user" // an unknown user takes as long as a wrong password
	}
	user, right := configured.verified(plugin, s.salt, response)
	if user.from = s.origin(); right && known && !user.admits(user.from) {
		right = false // the client must not learn that it has the password
		s.srv.warn("refused a login from outside the user's networks", "user", user.Name, "client", host(s.remote))
	}
	if !right || !known {
		with := "YES"
		if len(response) == 0 {
			with = "NO"
		}
		e := packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s'@'%s' (using password: %s)",
			r.User, host(s.remote), with)
		s.srv.stats.denied.Add(1)
		s.penalize(ctx)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	if user.RequireTLS && s.fingerprint == nil && !s.local {
		e := packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s'@'%s': this user must connect with TLS (require_tls)", r.User, host(s.remote))
		s.srv.stats.denied.Add(1)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	if plugin == packet.PluginCachingSHA2 && len(response) > 1 {
		// The proxy knows the password, so it never asks for it.
		seq++
		if err := s.client.Write(packet.AppendPacket(nil, seq, []byte{packet.HeadAuthMore, packet.SHA2FastDone})); err != nil {
			return seq, fmt.Errorf("send the end of %s: %w", plugin, err)
		}
	}
	if !s.srv.countUser(s, user) {
		e := packet.Errorf(packet.CodeTooManyUserConns, "42000",
			"User %s already has more than 'max_user_connections' active connections", user.Name)
		return seq, errors.Join(e, s.sendError(seq, e))
	}
	s.mu.Lock()
	s.user = user
	s.mu.Unlock()
	if now, ok := s.srv.cfg.Directory.LookupUser(user.Name); !ok || now.HostGroup != user.HostGroup || !now.admits(user.from) {
		// The user was removed during the login, and CloseUser may have missed this session.
		return seq, errors.Join(errStopped, s.sendError(seq, errUserRemoved()))
	}
	s.group = Group{Name: user.HostGroup}
	s.attrs = r.Attrs
	s.srv.visits.begin(configured, user)
	s.activity.statement.Store(nil)
	s.activity.since.Store(int64(s.srv.queries.now()))
	if s.certificateProof = s.proof(plugin, user.Password); user.Hashed && s.certificateProof != "" {
		s.certificateProof = backend.KeyProof(user.key, s.salt, s.fingerprint)
	}
	return seq, nil
}

// challenge makes the client log in with a plugin, and with a new salt.
func (s *session) challenge(plugin string, seq byte) (response []byte, _ byte, err error) {
	s.salt = packet.NewSalt()
	request := packet.AppendAuthSwitch(nil, packet.AuthSwitch{Plugin: plugin, Salt: s.salt})
	if err := s.client.Write(packet.AppendPacket(nil, seq+1, request)); err != nil {
		return nil, seq, fmt.Errorf("send AuthSwitchRequest: %w", err)
	}
	response, seq, err = s.client.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return nil, seq, fmt.Errorf("read answer to AuthSwitchRequest: %w", err)
	}
	return response, seq, nil
}

// maxRefusedChanges is how often a client may fail to change its user, as on MariaDB.
const maxRefusedChanges = 3

// changeUser serves COM_CHANGE_USER, which starts a new session on the same connection. After a
// refusal the client keeps its former user, but loses its session state.
func (s *session) changeUser(ctx context.Context, cmd *command) error {
	if !cmd.complete || cmd.size > packet.MaxLoginPacket {
		return s.fatal(cmd, errBadHandshake)
	}
	r, err := packet.ParseChangeUser(cmd.data, s.caps)
	seq := cmd.seq
	if err != nil {
		return errors.Join(s.fatal(cmd, errBadHandshake), err)
	}
	if err := s.skipCommand(cmd); err != nil {
		return err
	}
	s.forget()
	s.srv.uncountUser(s)
	if err := s.client.ReadWithin(s.srv.cfg.Handshake); err != nil {
		return err
	}
	if seq, err = s.authenticate(ctx, r, seq); err != nil {
		var refused *packet.Error
		if s.refused++; errors.As(err, &refused) && s.refused <= maxRefusedChanges && s.srv.countUser(s, s.user) {
			return nil
		}
		return fmt.Errorf("%w: %w", errSessionOver, err)
	}
	s.changedTo = new(r.Collation)
	s.splitting.gate = nil // the same user too gets new connections to replicas, with the current privileges
	s.state.db = r.Database
	s.presume() // the new user may have another host group
	return s.finishLogin(ctx, seq)
}

// remoteOf returns the client's address for messages.
func remoteOf(nc net.Conn) string {
	if nc.RemoteAddr().Network() == "unix" {
		return "localhost"
	}
	return nc.RemoteAddr().String()
}

// host is the part of an address that MySQL calls the host.
func host(address string) string {
	h, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return h
}
