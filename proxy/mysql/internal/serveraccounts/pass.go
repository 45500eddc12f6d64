package serveraccounts

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
)

// Errors of the servers.
const (
	codeMustChangePassword = 1820
	codeLockedOnMySQL      = 3118
	codeLockedOnMariaDB    = 4151
)

// Pass is the login of one client. Its methods are safe for concurrent use, and a nil Pass stands for a configured user.
type Pass struct {
	Group   string
	Account *accounts.Account // whose password the client has proved
	Secret  Secret
	Origin  netip.AddrPort // for a PROXY header; not valid for a client on the proxy's host

	book     *Book
	client   Client
	list     listing
	standIn  *accounts.Account                // which the proxy's address may select in place of Account; may be nil
	doubtful bool                             // the primary has not checked the login
	verdict  atomic.Pointer[accounts.Verdict] // under which a server has last accepted the session
	outdated atomic.Bool
}

func newPass(q *inquiry, c Client, secret Secret, v accounts.Verdict) *Pass {
	p := &Pass{Group: q.Name, Account: q.selected[0], Secret: secret, book: q.book, client: c, list: q.list}
	p.doubtful = q.doubtful || p.Account.Expired || p.Account.CountsFailures // only a login shows whether it is blocked
	if !c.besideProxy(q.list) {
		p.Origin = c.From
	}
	for _, a := range v.Server {
		if a != p.Account && len(v.Unchecked) > 0 {
			p.standIn = a
		}
	}
	return p
}

// Certain reports whether the session may act without a server login of its own.
func (p *Pass) Certain() bool { return p == nil || !p.doubtful || p.verdict.Load() != nil }

// Reusable reports whether the proxy may log in with the pass for its own purposes.
func (p *Pass) Reusable() bool {
	return p != nil && p.verdict.Load() != nil && !p.outdated.Load() && !p.Account.Limited()
}

// Holds reports whether the pass is still Reusable, by the primary's present word.
func (p *Pass) Holds(ctx context.Context) bool {
	g := p.book.Group(p.Group)
	if g.Primary == "" || !p.Reusable() {
		return false
	}
	r := p.rule(ctx, question{g.Primary, g.TLS, g.ClientAddress, time.Now(), true})
	if r.refusal != nil || slices.ContainsFunc(r.Server, func(a *accounts.Account) bool { return a.Expired || a.Limited() }) {
		p.outdated.Store(true)
	}
	return r.unread == nil && p.Reusable()
}

// question asks whether a server would admit the pass's client.
type question struct {
	address   string
	tls, told bool      // see Client.way
	since     time.Time // of the oldest answer that counts
	password  bool      // check it even if the server's login would
}

type ruling struct {
	accounts.Verdict
	refusal *packet.Error
	unread  error // why the server has not answered
}

func (p *Pass) rule(ctx context.Context, q question) ruling {
	s, user := p.book.source(p.Group, q.address), p.client.User
	l, err := s.list(ctx, user, q.since)
	if err != nil {
		return ruling{unread: err}
	}
	v, r := l.Judge(p.client.way(l, q.tls, q.told))
	if r != nil {
		if p.verdict.Load() == nil { // and not a test login
			p.book.noteJudged(p.Group, p.client, r)
		}
		return ruling{refusal: refusal(l, user, r)}
	}
	check := v.Unchecked
	if q.password && len(check) == 0 && len(v.Server) == 1 {
		check = v.Server
	}
	for _, a := range check {
		if right, err := s.accepts(ctx, a, p.Secret, q.since); err != nil {
			return ruling{unread: err}
		} else if !right {
			return ruling{refusal: denied(user, "the password of %s has changed; log in again", a)}
		}
	}
	return ruling{Verdict: v}
}

// Before precedes a server login. It keeps the sessions with an old password from locking their account.
func (p *Pass) Before(ctx context.Context, address string) error {
	if p == nil || !p.Account.CountsFailures {
		return nil
	}
	g := p.book.Group(p.Group)
	if r := p.rule(ctx, question{address, g.TLS, g.ClientAddress, time.Now(), true}); r.refusal != nil {
		return r.refusal
	}
	return nil // Check reports a server that does not answer
}

// Explain adds the cause to a server's refusal of a login, if the server does not give it.
func (p *Pass) Explain(err error) error {
	if p != nil && errors.Is(err, backend.ErrPlugin) { // a server may ask for any of its plugins if it does not know the name
		return denied(p.client.User, "the server does not have the account %s, or has it with another plugin", p.Account)
	}
	e, said := errors.AsType[*packet.Error](err)
	if p == nil || p.standIn == nil || p.verdict.Load() != nil || !said || e.Code != packet.CodeAccessDenied {
		return err
	}
	return p.refuse("%s becomes another account through the proxy, such as %s, which refuses this login; give them the same password and REQUIRE clause", p.Account, p.standIn)
}

// refuse denies a login that the server would admit directly.
func (p *Pass) refuse(format string, args ...any) error {
	p.book.noteRefusal(p.Group, p.client, fmt.Sprintf(format, args...), false)
	return denied(p.client.User, format, args...)
}

// Check adds to the commands that follow a server login. They then fail unless the connection has the rights that this
// server would give the client. The accounts are read meanwhile, so that the check adds no round trip.
func (p *Pass) Check(batch *backend.Batch, login backend.Login) {
	q := question{address: batch.Conn.Primary.Address, tls: login.TLS != nil, told: login.Origin.IsValid(), since: recently()}
	ruled := make(chan ruling, 1)
	p.book.Go(func(ctx context.Context) { ruled <- p.rule(ctx, q) })
	batch.Query("SELECT CAST(CURRENT_USER() AS BINARY) LIMIT 1", 1, func(rows [][][]byte, failure error) error {
		row, err := backend.OnlyRow(rows, failure)
		if e, said := errors.AsType[*packet.Error](err); said && e.Code == codeMustChangePassword {
			row = [][]byte{nil}
		} else if err != nil {
			return err
		}
		current := string(row[0])
		batch.Then(func() error { return p.admit(<-ruled, q.address, current) })
		return nil
	})
}

// admit compares a ruling with CURRENT_USER(), which is empty if the password has expired.
func (p *Pass) admit(r ruling, address, current string) error {
	switch last := p.verdict.Load(); {
	case r.refusal != nil:
		return r.refusal
	case r.unread == nil:
	case last != nil:
		r.Verdict = *last
	case Lasting(r.unread):
		return denied(p.client.User, "the proxy cannot read the accounts of %s; `zeroctl status` has the remedy (%v)", address, r.unread)
	default:
		return fmt.Errorf("read the accounts of %s: %v", address, r.unread) // no *packet.Error, so that the session tries again
	}
	if current == "" && len(r.Unchecked) == 0 {
		return nil // the session can only set the password of its own account
	}
	// R47: the server has chosen by the proxy's address.
	isCurrent := func(a *accounts.Account) bool {
		return a.User+"@"+a.Host == current || a.Host == "" && a.User+"@%" == current
	}
	if !slices.ContainsFunc(r.Server, isCurrent) {
		return p.refuse("the server gives the proxy the account %q in place of %s; give the application's host a proxy of its own, with `zeroctl invite --application NAME`", current, p.Account)
	}
	if p.verdict.Swap(&r.Verdict) == nil {
		p.book.edit(p.Group, p.client.User, p.enter)
		p.book.forgetRefusal(knockOf(p.Group, p.client))
	}
	return nil
}

// enter remembers a login that a server has accepted.
func (p *Pass) enter(m *memory) {
	m.add(credential{p.Account.User, p.Account.Host, p.Secret})
	if p.list.asked.After(m.list.asked) {
		m.list = p.list
	}
	if !m.pass.Reusable() {
		m.pass = p
	}
}

func denied(user, format string, args ...any) *packet.Error {
	return packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s': %s", user, fmt.Sprintf(format, args...))
}

// refusal has the server's own code for a locked account.
func refusal(l listing, user string, r *accounts.Refusal) *packet.Error {
	e := denied(user, "%v", r)
	if r.Cause == accounts.Locked {
		e.Code, e.State = codeLockedOnMySQL, packet.StateGeneral
		if l.MariaDB {
			e.Code = codeLockedOnMariaDB
		}
	}
	return e
}
