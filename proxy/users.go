package proxy

import (
	"cmp"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/markers"
)

// Pace of the test logins. Each login closes cleanly, so that no server counts it towards
// max_connect_errors.
const (
	usersEvery = time.Minute           // after a success, unless rehearsals are more frequent than by default
	usersLook  = 2 * time.Second       // between checks for due logins
	usersGap   = 50 * time.Millisecond // between two logins
)

// maxLacks is how many missing privileges of one account a heartbeat names.
const maxLacks = 3

// userLogin is a login that clients of the host group need.
type userLogin struct{ address, name, user, password string }

// on returns the same login to another server.
func (l userLogin) on(address string) userLogin {
	l.address = address
	return l
}

// attempt is the result of a userLogin.
type attempt struct {
	at      time.Time
	refused string // why the server refused it
	known   bool   // the server answered this or an earlier attempt

	grants   mysql.Grants // nil: unknown
	short    time.Time    // since when the account seems to lack a privilege that it has on the primary; zero: it does not
	recheck  bool         // the account's privileges differ between the servers
	outdated bool         // to be repeated at once, as when the server has changed some account since

	replay  bool            // the user had that key
	markers markers.Problem // of such a user
	checked bool            // this attempt has examined the markers
}

// works reports whether the attempt has found nothing to look at again soon.
func (t attempt) works() bool { return t.known && t.refused == "" && !t.recheck && t.markers == "" }

// due reports whether to try again. every is the pause between two rehearsals.
func (t attempt) due(every time.Duration) bool {
	if t.works() && every >= drill.DefaultEvery {
		every = max(every, usersEvery)
	}
	return t.at.IsZero() || time.Since(t.at) >= every
}

// loginsOf are the logins that users of a host group need, server by server.
func loginsOf(addresses []string, users []mysql.User) []userLogin {
	list := make([]userLogin, 0, len(addresses)*len(users))
	for _, address := range addresses {
		for _, u := range users {
			l := userLogin{address, u.Name, u.Name, u.Password + "\n" + u.SecondPassword}
			if u.BackendUser != "" {
				l.user, l.password = u.BackendUser, u.BackendPassword
			}
			list = append(list, l)
		}
	}
	return list
}

// lacksBesideMarkers is has.Lack(wanted) without the database of markers, which replicaMarkers judges with an allowance for lag.
func lacksBesideMarkers(has, wanted mysql.Grants) []string {
	onMarkers := func(g mysql.Grant) bool { return strings.HasPrefix(g.On, "`"+markers.Database+"`.") }
	compared := mysql.Grants{}
	for g := range wanted {
		if !onMarkers(g) {
			compared[g] = true
		}
	}
	for g := range has {
		if onMarkers(g) { // so that a partial revoke there is no difference either
			compared[g] = true
		}
	}
	return has.Lack(compared)
}

// shortfalls says which accounts lack privileges that they have on the primary. A GRANT may fall between two logins, so a
// difference counts only when new logins to both servers have shown it again. shortfalls marks those attempts.
func shortfalls(attempts map[userLogin]attempt, primary string) map[userLogin]string {
	found, differ := map[userLogin]string{}, map[string]bool{}
	for l, t := range attempts {
		there := attempts[l.on(primary)]
		lacks := lacksBesideMarkers(t.grants, there.grants)
		switch {
		case len(lacks) == 0:
			t.short = time.Time{}
		case t.short.IsZero():
			t.short = time.Now()
		case t.at.After(t.short) && there.at.After(t.short):
			found[l] = "without " + strings.Join(lacks[:min(len(lacks), maxLacks)], ", ")
		}
		attempts[l], differ[l.name] = t, differ[l.name] || len(lacks) > 0
	}
	for l, t := range attempts {
		t.recheck = differ[l.name]
		attempts[l] = t
	}
	return found
}

// summary reports the attempts for a heartbeat. It returns nil until a server has answered.
func summary(needed []userLogin, attempts map[userLogin]attempt, short map[userLogin]string) *api.UserLogins {
	found := &api.UserLogins{Refused: map[string]map[string]string{}}
	users, refused := map[string]bool{}, 0
	for _, l := range needed {
		t := attempts[l]
		t.refused = cmp.Or(t.refused, short[l])
		if t.known {
			users[l.name] = true
		}
		if t.refused == "" || refused == api.MaxRefused {
			continue
		}
		if found.Refused[l.address] == nil {
			found.Refused[l.address] = map[string]string{}
		}
		found.Refused[l.address][l.name] = t.refused
		refused++
	}
	if found.Users = len(users); found.Users == 0 {
		return nil
	}
	return found
}

func (pr *prober) noteUsers(found *api.UserLogins) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.users = found
}

func (pr *prober) userLogins() *api.UserLogins {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.users
}

// usersOf are the configured users of a host group who may log in.
func (p *Proxy) usersOf(hostGroup string) []mysql.User {
	now := p.live.Load()
	var list []mysql.User
	for _, name := range now.groupUsers[hostGroup] {
		if u, ok := now.users[name]; ok {
			list = append(list, u)
		}
	}
	return list
}
