package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/internal/serveraccounts"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
)

// accountDirectory is the part of a Directory that admits the servers' own accounts. A released Directory need not have it.
type accountDirectory interface {
	// OwnedUsers returns a user without a password for each host group whose account of that name may log in.
	OwnedUsers(name string) []User
	Servers(group string) []string
}

func (srv *Server) ownedUsers(name string) []User {
	if d, ok := srv.cfg.Directory.(accountDirectory); ok {
		return d.OwnedUsers(name)
	}
	return nil
}

// entryOf returns the present keys of a session's user.
func (srv *Server) entryOf(user *User) (User, bool) {
	if now, ok := srv.cfg.Directory.LookupUser(user.Name); ok {
		return now, true
	}
	return inGroup(srv.ownedUsers(user.Name), user.HostGroup)
}

func inGroup(users []User, group string) (User, bool) {
	for _, u := range users {
		if u.HostGroup == group {
			return u, true
		}
	}
	return User{}, false
}

// with returns an entry without a password as the user of a pass.
func (u User) with(pass *serveraccounts.Pass) User {
	u.pass, u.Password, u.key, u.Hashed = pass, pass.Secret.Password, pass.Secret.Key, pass.Secret.Key != ""
	return u
}

func (srv *Server) newBook() *serveraccounts.Book {
	return serveraccounts.NewBook(serveraccounts.Config{
		Group: srv.ownedGroup, Dial: srv.dialForBook, Timeout: srv.cfg.Dialer.Timeout, Warn: srv.warn,
		Go: func(work func(context.Context)) { srv.wg.Go(func() { work(srv.ctx) }) },
	})
}

func (srv *Server) ownedGroup(name string) serveraccounts.Group {
	g, exists := srv.cfg.Directory.LookupGroup(name)
	d, admits := srv.cfg.Directory.(accountDirectory)
	if !exists || !admits {
		return serveraccounts.Group{Name: name}
	}
	primary, _, known := g.Gate.Current()
	o := serveraccounts.Group{Name: name, Servers: d.Servers(name), MySQL: g.Flavor == api.FlavorMySQL, TLS: g.TLS != nil, ClientAddress: g.ClientAddress}
	o.Down, o.CheckKey, o.PasswordKey = g.outage() != nil, g.CheckKey, g.PasswordKey
	if known && (g.Outage == nil || g.Outage.Address != primary.Address) {
		o.Primary = primary.Address
		o.WhilePrimary = func(ctx context.Context) (context.Context, func()) { return whilePrimary(ctx, g.Gate, primary, false) }
	}
	return o
}

func (srv *Server) dialForBook(ctx context.Context, group, address string, account *backend.Login) (*backend.Conn, error) {
	p := srv.loginParams(srv.probeUser(group))
	if account != nil {
		p.User, p.Password, p.Origin = account.User, account.Password, account.Origin
	}
	return srv.cfg.Dialer.dialForCalls(ctx, address, p)
}

// probeUser is a host group's own account.
func (srv *Server) probeUser(group string) User {
	g, _ := srv.cfg.Directory.LookupGroup(group)
	return User{Name: g.User, Password: g.Password, HostGroup: group}
}

func (d Dialer) dialForCalls(ctx context.Context, address string, p backend.Login) (*backend.Conn, error) {
	p.Caps |= packet.CapMultiResults
	nc, res, err := d.dial(ctx, address, p)
	if err != nil {
		return nil, err
	}
	return backend.NewConn(nc, res, gate.Primary{Address: address}, d.withDefaults().Timeout), nil
}

// verifyOwned is verify for a name without a configured password. entries has its keys in each host group that may have it.
func (s *session) verifyOwned(ctx context.Context, entries []User, r packet.HandshakeResponse, seq byte) (User, login.Attempt, byte, error) {
	client := serveraccounts.Client{User: r.User, From: s.client.Origin(), TLS: s.login.Encrypted()}
	var groups []string
	for _, u := range entries {
		if u.admits(client.From) {
			groups = append(groups, u.HostGroup)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Handshake*4/5)
	defer cancel()
	x := s.login.Exchange(r, seq)
	pass, err := s.srv.book.LogIn(ctx, groups, client, x)
	if silence, is := errors.AsType[*serveraccounts.UnansweredError](err); is {
		err = errUnchecked(silence)
	}
	switch e, refused := errors.AsType[*packet.Error](err); {
	case errors.Is(err, serveraccounts.ErrDenied):
		return User{}, x.Wrong(), x.Seq, nil
	case refused:
		s.srv.stats.denied.Add(1)
		return User{}, x.Wrong(), x.Seq, errors.Join(e, s.sendError(x.Seq, e))
	case err != nil:
		return User{}, x.Wrong(), x.Seq, err
	}
	user, _ := inGroup(entries, pass.Group)
	group, _ := s.srv.cfg.Directory.LookupGroup(pass.Group)
	// The server counts only connections, of which pooled sessions need fewer.
	if limit := pass.Account.MaxConnections; group.Pool.Max > 0 && limit > 0 && (user.MaxConnections == 0 || limit < user.MaxConnections) {
		user.MaxConnections = limit
	}
	return user.with(pass), x.Right(pass.Secret.Password, pass.Secret.Key), x.Seq, nil
}

// errUnchecked names no server, because the client has proved nothing.
func errUnchecked(silence *serveraccounts.UnansweredError) *packet.Error {
	if codeOf(silence.Err) == packet.CodeConCount {
		return packet.Errorf(packet.CodeConCount, "08004", "Too many connections")
	}
	return errUnreachable(silence.Group, errors.New("no server answers to check the login"))
}

// killName names a user to other proxies. An account of the servers also needs its group. No configured name has a tab.
func (u User) killName() string {
	if u.pass == nil {
		return u.Name
	}
	return u.Name + "\t" + u.HostGroup
}

// killAsOwner is KillFor for a user whose password this proxy has only from that user's own sessions.
func (srv *Server) killAsOwner(ctx context.Context, killName string, id uint32, query bool) (found bool, _ error) {
	target := srv.session(id)
	if target == nil || !strings.Contains(killName, "\t") {
		return false, nil
	}
	owner := target.owner()
	if owner.killName() != killName {
		return true, packet.Errorf(packet.CodeNotOwner, packet.StateGeneral, "You are not owner of thread %d", id)
	}
	return srv.killFor(ctx, owner, srv.loginParams(owner), id, query)
}

// owner returns the session's user to another goroutine.
func (s *session) owner() User {
	s.ctl.mu.Lock()
	defer s.ctl.mu.Unlock()
	return s.user
}

// ProvenUsers returns the accounts of a group's servers that clients have logged in with, for Dialer.ProbeUser.
func (srv *Server) ProvenUsers(group string) (list []User) {
	for _, pass := range srv.book.Passes(group) {
		if entry, ok := inGroup(srv.ownedUsers(pass.Account.User), group); ok {
			list = append(list, entry.with(pass))
		}
	}
	slices.SortFunc(list, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// RefusedAccounts describes the accounts of a group's servers that the proxy has lately refused despite their right passwords.
func (srv *Server) RefusedAccounts(ctx context.Context, group string) []string {
	return srv.book.Refused(ctx, group)
}

// probeOwned tests nothing once the account has changed on the primary, because that is no fault.
func (d Dialer) probeOwned(ctx context.Context, address string, u User) error {
	if !u.pass.Holds(ctx) {
		return ErrUntested
	}
	p := accountOf(u)
	p.TLS = d.TLS
	if d.ClientAddress {
		p.Origin = u.pass.Origin
	}
	return d.probe(ctx, address, p)
}

// RefusesAccounts returns a server's lasting refusal to list its accounts to the probe account. It is nil for a server that
// lists them, and for one that lets no probe in. err is any other failure.
func (d Dialer) RefusesAccounts(ctx context.Context, address, user, password string) (refusal, err error) {
	p := accountOf(User{Name: user, Password: password})
	p.TLS = d.TLS
	b, err := d.dialForCalls(ctx, address, p)
	if err != nil {
		return nil, nil // the probes report it
	}
	defer b.Leave()
	err = during(ctx, b, func() error { return serveraccounts.Readable(b, d.withDefaults().Timeout) })
	if err == nil || serveraccounts.Lasting(err) {
		return err, nil
	}
	return nil, fmt.Errorf("read the accounts of %s: %w", address, err)
}

// ExportPasswords returns the passwords that clients have sent, for ImportPassword in the proxy's next process.
func (srv *Server) ExportPasswords() []string { return srv.book.Export() }

// ImportPassword takes one record of ExportPasswords.
func (srv *Server) ImportPassword(record string) error { return srv.book.Import(record) }
