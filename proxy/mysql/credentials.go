package mysql

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// ErrUntested: a test login needs something that only a client's login tells, and no client has logged in yet.
var ErrUntested = errors.New("no client of the user has logged in at this proxy yet")

// Visit is what a Server has learned from the logins of a user's clients. Test logins need it.
type Visit struct {
	// Refusals counts how often a server has refused the account to a client.
	Refusals uint64

	seen     bool
	accepted bool           // a server has accepted the account from the address below
	from     netip.AddrPort // of the latest accepted client, or else of the latest client
	password string         // that a server accepted last
	keys     [2]struct{ hash, key string }
}

// Seen reports whether a client of the user has logged in.
func (v Visit) Seen() bool { return v.seen }

// String keeps the secrets out of logs.
func (v Visit) String() string { return fmt.Sprintf("seen: %v, refusals: %d", v.seen, v.Refusals) }

// visits has a Visit for each configured user that has logged in.
type visits struct {
	mu     sync.Mutex
	byUser map[string]Visit
}

// Visit returns what the Server knows of a user's clients.
func (srv *Server) Visit(user string) Visit {
	srv.visits.mu.Lock()
	defer srv.visits.mu.Unlock()
	return srv.visits.byUser[user]
}

// begin notes a client's correct login. configured is the Directory's user, and proved is the client's.
func (vs *visits) begin(configured, proved User) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v := vs.byUser[proved.Name]
	v.seen = true
	if !v.accepted {
		v.from = proved.from
	}
	if proved.Hashed && v.keyOf(proved.Password) == "" {
		slot := &v.keys[0]
		if slot.hash != "" && (slot.hash == configured.Password || slot.hash == configured.SecondPassword) {
			slot = &v.keys[1]
		}
		slot.hash, slot.key = proved.Password, proved.key
	}
	if vs.byUser == nil {
		vs.byUser = map[string]Visit{}
	}
	vs.byUser[proved.Name] = v
}

// answered notes a server's answer to a login as user.
func (vs *visits) answered(user User, err error) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v, ok := vs.byUser[user.Name]
	switch {
	case !ok:
		return
	case err == nil:
		v.accepted, v.from, v.password = true, user.from, user.Password
	case Refused(err):
		v.Refusals++
	}
	vs.byUser[user.Name] = v
}

func (vs *visits) forget(user string) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	delete(vs.byUser, user)
}

func (v Visit) keyOf(hash string) string {
	for _, slot := range v.keys {
		if slot.hash == hash {
			return slot.key
		}
	}
	return ""
}

// choices returns a configured user once for each password that a server may want, the likeliest first. A hash counts only after
// a client has proved it.
func (v Visit) choices(u User) (list []User) {
	if u.BackendUser != "" {
		return []User{u}
	}
	passwords := []string{u.Password}
	if u.SecondPassword != "" && u.SecondPassword != u.Password {
		passwords = append(passwords, u.SecondPassword)
		if v.password == u.SecondPassword {
			slices.Reverse(passwords)
		}
	}
	for _, u.Password = range passwords {
		if u.key = v.keyOf(u.Password); !u.Hashed || u.key != "" {
			list = append(list, u)
		}
	}
	return list
}

// ProbeUser is Probe with the account of a configured user, as that user's latest client would log in. It returns ErrUntested
// if that takes the client's key or address, and v has none.
func (d Dialer) ProbeUser(ctx context.Context, address string, u User, v Visit) error {
	if u.pass != nil {
		return d.probeOwned(ctx, address, u)
	}
	err := ErrUntested
	if d.ClientAddress && !v.seen {
		return err
	}
	for _, choice := range v.choices(u) {
		login := accountOf(choice)
		login.TLS = d.TLS
		if d.ClientAddress {
			login.Origin = v.from
		}
		if err = d.probe(ctx, address, login); !accessDenied(err) {
			return err
		}
	}
	if u.Hashed && u.BackendUser == "" && u.SecondPassword != "" && len(v.choices(u)) < 2 {
		return fmt.Errorf("%w with its other password", ErrUntested)
	}
	return err
}

// accountOf returns the part of a login that names the account.
func accountOf(u User) backend.Login {
	p := backend.Login{User: u.BackendUser, Password: u.BackendPassword, MaxPacket: 1 << 24, Collation: 45}
	switch {
	case p.User != "":
	case u.Hashed:
		p.User, p.Key = u.Name, u.key
	default:
		p.User, p.Password = u.Name, u.Password
	}
	return p
}

// probeHeader is a probe that also tests whether the server takes a PROXY header. A server counts a refused header
// towards max_connect_errors, so a login without one follows, which clears that count.
func (d Dialer) probeHeader(ctx context.Context, address string, login backend.Login) error {
	greeted, answers := d.Greeted, false
	d.Greeted = func(g ServerGreeting) {
		answers = true
		if greeted != nil {
			greeted(g)
		}
	}
	login.OwnOrigin = true
	err := d.probe(ctx, address, login)
	if _, said := errors.AsType[*MySQLError](err); err == nil || !answers || said && !errors.Is(err, backend.ErrHeaderRefused) {
		return err
	}
	login.OwnOrigin = false
	plain := d.probe(ctx, address, login)
	switch {
	case plain != nil:
		return plain // the server's state decides a vote, not the header
	case errors.Is(err, backend.ErrUnsupported):
		return packet.Errorf(backend.CodeHostRefused, packet.StateGeneral, "%v", err)
	case errors.Is(err, backend.ErrHeaderRefused):
		return err
	}
	return nil // the connection broke, and the next probe tries the header again
}
