package mariadb

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Bits of "access" in mysql.global_priv.
const (
	accessReload        = 1 << 6
	accessSuper         = 1 << 15
	accessReadOnlyAdmin = 1 << 33
)

// splitVersion is the first version, as global_priv records it, whose SUPER does not imply READ_ONLY ADMIN. Older
// accounts keep the old meaning.
const splitVersion = 101100

// publicRole is the role that every account has.
const publicRole = "PUBLIC"

// account is an account or, without a host, a role.
type account struct{ user, host string }

func (a account) String() string { return "'" + a.user + "'@'" + a.host + "'" }

// writers are the accounts that can write on a read-only server.
type writers struct {
	accounts []account       // sorted; omits a socket-only packageAccount, whose user could stop the server anyway
	names    map[string]bool // user names with at least one such account
	known    map[string]bool // all user names
	everyone bool            // PUBLIC holds the privilege
}

// canWrite reports whether a session of user may write on a read-only server. Only the name counts, because the server
// does not show a session's account. Killing a reader is safer than sparing a writer.
func (w *writers) canWrite(user string) bool {
	if w.everyone || w.names[user] {
		return true
	}
	return w.names[""] && !w.known[user] // the anonymous account
}

// writers reads the accounts that hold READ_ONLY ADMIN, directly or through a role, active or not.
func (c *session) writers(ctx context.Context, v core.Version) (*writers, error) {
	accounts, err := c.Query(ctx, "read accounts", "SELECT User, Host, Priv FROM mysql.global_priv")
	if err != nil {
		return nil, err
	}
	roles, err := c.Query(ctx, "read roles", "SELECT User, Host, Role FROM mysql.roles_mapping")
	if err != nil {
		return nil, err
	}
	return findWriters(accounts, roles, v)
}

// packageAccount is the account that MariaDB's packages create for the server's system user.
var packageAccount = account{"mysql", "localhost"}

type globalPriv struct {
	login
	Access  uint64  `json:"access"`
	Version int     `json:"version_id"`
	IsRole  bool    `json:"is_role"`
	Locked  bool    `json:"account_locked"`
	Or      []login `json:"auth_or"` // all login methods; {} stands for the embedded login
}

// login is an authentication method.
type login struct {
	Plugin string `json:"plugin"`
	Hash   string `json:"authentication_string"`
}

// onlySocket reports whether the account admits only the system user of that name, over the unix socket. No password
// has the hash "invalid".
func (p globalPriv) onlySocket() bool {
	socket := false
	ways := append(slices.DeleteFunc(slices.Clone(p.Or), func(l login) bool { return l == login{} }), p.login)
	for _, l := range ways {
		if l.Plugin != "unix_socket" && l != (login{"mysql_native_password", "invalid"}) {
			return false
		}
		socket = socket || l.Plugin == "unix_socket"
	}
	return socket
}

func (p globalPriv) writes(v core.Version) bool {
	if p.Access&accessReadOnlyAdmin != 0 {
		return true
	}
	return p.Access&accessSuper != 0 && (superWrites(v) || p.Version < splitVersion)
}

func findWriters(accounts, roles []core.Record, v core.Version) (*writers, error) {
	w := &writers{names: map[string]bool{}, known: map[string]bool{}}
	privs := make(map[account]globalPriv, len(accounts))
	holders := map[string]bool{} // roles that carry the privilege
	for _, r := range accounts {
		var p globalPriv
		if err := json.Unmarshal([]byte(r["Priv"]), &p); err != nil {
			return nil, fmt.Errorf("mysql.global_priv of %s: %w", account{r["User"], r["Host"]}, err)
		}
		privs[account{r["User"], r["Host"]}] = p
		if p.IsRole && p.writes(v) {
			holders[r["User"]] = true
		}
	}
	// Roles inherit the privilege from roles. The graph has no cycles and at most as many levels as edges.
	for range roles {
		grew := false
		for _, r := range roles {
			if holders[r["Role"]] && !holders[r["User"]] && privs[account{r["User"], r["Host"]}].IsRole {
				holders[r["User"]], grew = true, true
			}
		}
		if !grew {
			break
		}
	}
	granted := map[account]bool{}
	for _, r := range roles {
		if holders[r["Role"]] {
			granted[account{r["User"], r["Host"]}] = true
		}
	}
	w.everyone = holders[publicRole]
	for a, p := range privs {
		if p.IsRole {
			continue
		}
		w.known[a.user] = true
		if !p.Locked && (p.writes(v) || granted[a]) {
			w.names[a.user] = true
			if a != packageAccount || !p.onlySocket() {
				w.accounts = append(w.accounts, a)
			}
		}
	}
	if w.everyone {
		w.accounts = append(w.accounts, account{user: publicRole})
	}
	slices.SortFunc(w.accounts, func(a, b account) int {
		return cmp.Or(strings.Compare(a.user, b.user), strings.Compare(a.host, b.host))
	})
	return w, nil
}

// except names the accounts whose user is not in allowed.
func (w *writers) except(allowed []string) (names []string) {
	for _, a := range w.accounts {
		if !slices.Contains(allowed, a.user) {
			names = append(names, a.String())
		}
	}
	return names
}
