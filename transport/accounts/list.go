package accounts

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// The plugins whose passwords a proxy can check.
const (
	Native = "mysql_native_password"
	SHA2   = "caching_sha2_password"
)

const (
	noPassword    = "none"
	emptyPassword = "empty"
	saltEnd       = 27 // in a hash of SHA2: $A$, three digits for the rounds, $, and 20 bytes

	ownPrefix = "zero_"
)

var localHosts = []string{"localhost", "127.0.0.1", "::1"}

// ErrWithheld is the answer of CallList to another user than the probe's.
var ErrWithheld = errors.New("the procedure " + listProcedure + " was made for another probe account")

// Account is an account without its hash.
type Account struct {
	User, Host, Plugin string

	EmptyPassword  bool
	Salts          []string // how its hashes of SHA2 begin: the current one, and a retained one
	Expired        bool
	CountsFailures bool // wrong passwords lock it
	MaxConnections int  // 0: no limit

	needsTLS, needsCertificate, locked bool
	admin                              bool // it bypasses read_only, or one of its roles does
	adminRole                          bool // one of its roles does
	hourly                             bool // it has a limit per hour
	role, everyones                    bool
	rights                             []string // all that does not depend on the client's address, sorted
	grantees                           []*Account
	adminFrom                          []*Account // it and its roles, as far as they themselves have such a privilege
}

// String returns the account as SQL names it.
func (a *Account) String() string { return quote(a.User) + "@" + quote(a.Host) }

func quote(text string) string {
	if strings.ContainsAny(text, `'\`) {
		return sqlquote.Name(text)
	}
	return "'" + text + "'"
}

// List is what a server has said of its accounts. It never changes.
type List struct {
	MariaDB bool
	Caller  string // the host that asked, as the server sees it: a name or an address

	resolves, needsTLS bool
	accounts           map[string][]*Account          // by user
	grants             map[string]map[string][]string // by user and host, sorted
}

// Parse reads the rows of Query or CallList.
func Parse(rows [][]string) (*List, error) {
	l := &List{accounts: map[string][]*Account{}, grants: map[string]map[string][]string{}}
	byName, answered := map[string]*Account{}, false
	for _, r := range rows {
		if len(r) != listColumns {
			return nil, fmt.Errorf("a row of the list of accounts has %d columns, and not %d", len(r), listColumns)
		}
		switch user, host, object, value := r[1], r[2], r[3], r[4]; r[0] {
		case rowServer:
			answered, l.Caller, l.MariaDB = true, host, object == "mariadb"
			l.resolves, l.needsTLS = strings.HasPrefix(value, "0"), strings.HasSuffix(value, "1")
		case rowAccount:
			a, err := parseAccount(object)
			if err != nil {
				return nil, fmt.Errorf("read the account %s@%s: %w", quote(user), quote(host), err)
			}
			a.User, a.Host, a.rights = user, host, []string{value}
			byName[user+"@"+host] = a
			if !a.role {
				l.accounts[user] = append(l.accounts[user], a)
			}
		}
	}
	if !answered {
		return nil, ErrWithheld
	}
	for _, r := range rows {
		l.addRight(byName, r)
	}
	for _, hosts := range l.grants {
		for _, grants := range hosts {
			slices.Sort(grants)
		}
	}
	var holders []*Account
	for _, a := range byName {
		slices.Sort(a.rights)
		if a.admin {
			holders = append(holders, a)
		}
	}
	for _, holder := range holders {
		holder.passOnAdmin(holder, byName)
	}
	return l, nil
}

func (l *List) addRight(byName map[string]*Account, r []string) {
	kind, user, host, object, value := r[0], r[1], r[2], r[3], r[4]
	a := byName[user+"@"+host]
	switch {
	case kind == rowGrant && (a == nil || !a.role):
		l.addGrant(user, host, object+" "+value)
	case a == nil:
	case kind == rowGlobal:
		a.rights = append(a.rights, object+" "+value)
		a.admin = a.admin || object == "CONNECTION_ADMIN"
	case kind == rowRole:
		a.rights = append(a.rights, object+" "+value)
		if l.MariaDB && !a.role { // its SET ROLE takes the roles of all the user's accounts that match the connection
			l.addGrant(user, host, rowRole+" "+object+" "+value)
		}
		if role := byName[object]; role != nil {
			role.grantees = append(role.grantees, a)
		}
	}
}

func (l *List) addGrant(user, host, grant string) {
	if l.grants[user] == nil {
		l.grants[user] = map[string][]string{}
	}
	l.grants[user][host] = append(l.grants[user][host], grant)
}

// passOnAdmin marks all who can take an administrator's role. It need not be their default, because SET ROLE turns it on.
func (a *Account) passOnAdmin(holder *Account, all map[string]*Account) {
	if slices.Contains(a.adminFrom, holder) {
		return
	}
	a.admin, a.adminFrom = true, append(a.adminFrom, holder)
	if a.everyones {
		for _, other := range all {
			other.passOnAdmin(holder, all)
		}
	}
	for _, grantee := range a.grantees {
		grantee.adminRole = true
		grantee.passOnAdmin(holder, all)
	}
}

// parseAccount reads a plugin, the flags, a limit of connections and the outlines of two hashes.
func parseAccount(text string) (_ *Account, err error) {
	a := new(Account)
	flags := []*bool{&a.needsTLS, &a.needsCertificate, &a.locked, &a.Expired, &a.admin, &a.CountsFailures, &a.hourly, &a.role, &a.everyones}
	f := strings.Split(text, ",")
	if len(f) != len(flags)+4 {
		return nil, fmt.Errorf("it has %d fields", len(f))
	}
	a.Plugin = cmp.Or(f[0], Native)
	for i, flag := range flags {
		if *flag, err = strconv.ParseBool(f[1+i]); err != nil {
			return nil, err
		}
	}
	f = f[1+len(flags):]
	if a.MaxConnections, err = strconv.Atoi(f[0]); err != nil {
		return nil, err
	}
	a.EmptyPassword = f[1] == emptyPassword
	for _, hash := range f[1:] {
		if salt, err := hex.DecodeString(hash); err == nil && len(salt) == saltEnd {
			a.Salts = append(a.Salts, string(salt))
		}
	}
	return a, nil
}

// Has reports whether the user has an account at any host.
func (l *List) Has(user string) bool { return len(l.accounts[user]) > 0 }

// rivals are the accounts among which a server chooses for a user name.
func (l *List) rivals(user string) []*Account {
	if user == "" {
		return l.accounts[""]
	}
	return slices.Concat(l.accounts[user], l.accounts[""])
}

// Limited reports whether a login changes something that the server counts for the account.
func (a *Account) Limited() bool { return a.hourly || a.MaxConnections != 0 || a.CountsFailures }
