package serveraccounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
)

// maxUser is the length of the longest name on any server, in bytes.
const maxUser = 384

// ErrDenied refuses a client that must not learn why.
var ErrDenied = errors.New("access denied")

// UnansweredError says that no server could check a login.
type UnansweredError struct {
	Group string
	Err   error
}

func (e *UnansweredError) Error() string {
	return "read the accounts of host group " + e.Group + ": " + e.Err.Error()
}

// attempt is one login.
type attempt struct {
	book      *Book
	client    Client
	exchange  *login.Exchange
	inquiries []*inquiry // of the groups that have an account for the client
	sha2      bool
	keys      []*rsa.PrivateKey // of the groups
	secret    Secret
	failure   *UnansweredError // nil: all groups have answered
}

// LogIn checks a client's password against the accounts of some host groups, and judges the login. The error is
// ErrDenied, an *UnansweredError, a *packet.Error for the client, or else a failure of the client's connection.
func (b *Book) LogIn(ctx context.Context, groups []string, c Client, x *login.Exchange) (*Pass, error) {
	if c.User == "" || len(c.User) > maxUser {
		return nil, ErrDenied
	}
	t := &attempt{book: b, client: c, exchange: x}
	t.lookUp(ctx, groups)
	proved, err := t.prove(ctx)
	if t.failure != nil && len(proved) == 0 {
		b.Warn("cannot check a login", "error", t.failure)
	}
	switch {
	case err != nil:
		return nil, err
	case len(proved) == 1:
		return t.judge(ctx, proved[0])
	case len(proved) > 1:
		return nil, denied(c.User, "the host groups %s and %s both have it with this password; choose one with `zeroctl user add NAME --existing --group GROUP`",
			proved[0].Name, proved[1].Name)
	case t.failure != nil && !Lasting(t.failure.Err):
		return nil, t.failure
	}
	return nil, t.countFailure(ctx)
}

// lookUp leaves a group without a primary out if another has the name, so that one group's outage delays no other's logins.
func (t *attempt) lookUp(ctx context.Context, groups []string) {
	var first, last []*inquiry
	for _, name := range groups {
		q := &inquiry{book: t.book, Group: t.book.Group(name), memory: t.book.recall(name, t.client.User), patient: len(groups) == 1}
		t.sha2 = t.sha2 || q.MySQL // an unknown name gets the usual plugin
		if q.PasswordKey != nil {
			t.keys = append(t.keys, q.PasswordKey)
		}
		if q.Primary != "" || len(q.memory.credentials) > 0 {
			first = append(first, q)
		} else {
			last = append(last, q)
		}
	}
	for i, q := range slices.Concat(first, last) {
		if i >= len(first) && len(t.inquiries) > 0 {
			break
		}
		if err := q.lookUp(ctx, &t.client); err != nil {
			t.failure = &UnansweredError{q.Name, err}
		} else if len(q.selected) > 0 {
			t.inquiries = append(t.inquiries, q)
		}
	}
	if len(t.inquiries) > 0 {
		t.sha2 = slices.ContainsFunc(t.inquiries, func(q *inquiry) bool {
			return slices.ContainsFunc(q.selected, func(a *accounts.Account) bool { return a.Plugin == accounts.SHA2 })
		})
	}
}

// prove gets the client's secret, and returns the groups in which it is right.
func (t *attempt) prove(ctx context.Context) ([]*inquiry, error) {
	plugin := packet.PluginNative
	if t.sha2 {
		plugin = packet.PluginCachingSHA2
	}
	challenge, response, err := t.exchange.Challenge(plugin)
	if err != nil {
		return nil, err
	}
	check := func(q *inquiry, a *accounts.Account) answer[Secret] { return q.accepts(ctx, a, t.secret) }
	switch known := t.recognize(challenge, response); {
	case known:
	case t.sha2 && t.failure != nil && len(t.inquiries) == 0:
	case t.sha2:
		t.secret.Password, err = t.exchange.Password(t.keys)
		if errors.Is(err, login.ErrUnreadablePassword) {
			t.book.Warn("a client without TLS has sent a password that this proxy cannot decrypt: give it the host group's public key, or let it use TLS", "client", t.client.From.Addr())
			return nil, nil
		} else if err != nil {
			return nil, err
		}
	default:
		check = func(q *inquiry, a *accounts.Account) answer[Secret] { return q.unmask(ctx, a, challenge, response) }
	}
	var proved []*inquiry
	for _, q := range t.inquiries {
		for i, a := range q.selected {
			found := check(q, a)
			if found.err != nil {
				t.failure = &UnansweredError{q.Name, found.err}
			} else if found.yes {
				q.selected[0], q.selected[i] = a, q.selected[0]
				t.secret, proved = found.value, append(proved, q)
				break
			}
		}
	}
	return proved, nil
}

// recognize finds the secret of a response among those of earlier clients with the same account.
func (t *attempt) recognize(challenge, response []byte) bool {
	for _, q := range t.inquiries {
		for _, c := range q.memory.credentials {
			want := c.secret.nativeResponse(challenge)
			if t.sha2 {
				want = packet.CachingSHA2Response(challenge, c.secret.Password)
			}
			selected := slices.ContainsFunc(q.selected, func(a *accounts.Account) bool { return a.Host == c.host })
			if selected && len(response) > 0 && subtle.ConstantTimeCompare(want, response) == 1 {
				t.secret = c.secret
				return true
			}
		}
	}
	return len(response) == 0
}

// judge decides the login of a client that has proved the password of the first selected account.
func (t *attempt) judge(ctx context.Context, q *inquiry) (*Pass, error) {
	own := q.selected[0]
	verdict, r := q.list.Judge(q.way(t.client))
	if r != nil {
		t.book.noteJudged(q.Name, t.client, r)
	}
	if r != nil && own.CountsFailures { // the cause would confirm a guess that no server has counted
		t.book.Warn("an account cannot log in through a proxy", "host_group", q.Name, "reason", r)
		return nil, ErrDenied
	} else if r != nil {
		return nil, refusal(q.list, t.client.User, r)
	}
	for _, other := range verdict.Unchecked {
		if other == own {
			continue
		}
		if found := q.accepts(ctx, other, t.secret); found.err != nil {
			return nil, &UnansweredError{q.Name, found.err}
		} else if !found.yes {
			why := fmt.Sprintf("a server may choose %s or %s for this client, and their passwords differ; give them the same one", own, other)
			t.book.noteRefusal(q.Name, t.client, why, false)
			return nil, denied(own.User, "%s", why)
		}
	}
	return newPass(q, t.client, t.secret, verdict), nil
}

// countFailure repeats a wrong login on the primary of an account that wrong passwords lock. It returns ErrDenied, or the
// server's word that the account is blocked, which a right password gets too.
func (t *attempt) countFailure(ctx context.Context) error {
	for _, q := range t.inquiries {
		if _, r := q.list.Judge(q.way(t.client)); r != nil || q.Primary == "" || !q.selected[0].CountsFailures {
			continue
		}
		wrong := backend.Login{User: t.client.User, Password: cmp.Or(t.secret.Password, rand.Text())}
		if q.ClientAddress && !t.client.besideProxy(q.list) {
			wrong.Origin = t.client.From
		}
		b, err := t.book.Dial(ctx, q.Name, q.Primary, &wrong)
		switch e, said := errors.AsType[*packet.Error](err); {
		case err == nil: // the account has just got this password
			b.Leave()
		case !said:
			return &UnansweredError{q.Name, err}
		case e.Code != packet.CodeAccessDenied:
			return e
		}
	}
	return ErrDenied
}
