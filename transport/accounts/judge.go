package accounts

import (
	"fmt"
	"slices"
	"strings"
)

// Cause is why an account cannot pass a proxy.
type Cause int

// A server would refuse a direct client too for the first four causes. The others are zero's own.
const (
	causeNoAccount Cause = iota + 1
	Locked
	causeExpired
	causeClientWithoutTLS

	causeInternal // zero's or the server's own account
	causeAnonymous
	causeLocal
	causeAdministrator
	causeOtherPlugin
	causeCertificate
	causeProxyWithoutTLS
	causeNotFromProxy // no account of the user covers the proxy's address
	causeDiffers      // the proxy's address selects other rights
)

// Refusal says why an account cannot pass a proxy. Why continues a sentence that begins with the account. Neither text ends
// with a full stop.
type Refusal struct {
	Account     *Account
	Cause       Cause
	Why, Remedy string
}

func (r *Refusal) Error() string { return fmt.Sprintf("%s %s; %s", r.Account, r.Why, r.Remedy) }

// Login is a client's way to a server.
type Login struct {
	User          string
	Client, Proxy Origin // the same if the server is told the client's address
	ClientTLS     bool
	Socket        bool // the client uses the proxy's Unix socket
	ProxyTLS      bool // between the proxy and the server
}

// Verdict admits a login, once the client has proved its password.
type Verdict struct {
	// Server has the accounts that CURRENT_USER() may be.
	Server []*Account
	// Unchecked has the client's accounts if the server may choose another. The server then does not check their passwords.
	Unchecked []*Account
}

// Judge decides a login, apart from its password.
func (l *List) Judge(in Login) (Verdict, *Refusal) {
	own := l.Select(in.User, in.Client)
	if len(own) == 0 {
		return Verdict{}, &Refusal{&Account{User: in.User, Host: in.Client.Addr.String()}, causeNoAccount, "matches no account", "create one on the primary"}
	}
	for _, a := range own {
		if r := l.refuseClient(a, in); r != nil {
			return Verdict{}, r
		}
	}
	if l.alike(in.User, in.Client, in.Proxy) {
		return Verdict{Server: own}, nil
	}
	v := Verdict{Server: l.Select(in.User, in.Proxy)}
	for _, a := range own {
		if r := l.refuseStandIns(a, v.Server, in.Proxy); r != nil {
			return Verdict{}, r
		}
	}
	mine, known := l.grantsAt(in.User, in.Client)
	theirs, alsoKnown := l.grantsAt(in.User, in.Proxy)
	if !known || !alsoKnown || !slices.Equal(mine, theirs) {
		return Verdict{}, l.differs(own[0], v.Server[0], in.Proxy, "which has other grants there")
	}
	if len(own) > 1 || !slices.Equal(own, v.Server) {
		v.Unchecked = own
	}
	return v, nil
}

func (l *List) refuseClient(a *Account, in Login) *Refusal {
	switch {
	case a.locked:
		return &Refusal{a, Locked, "is locked", "unlock it with ALTER USER"}
	case !in.ClientTLS && a.needsTLS:
		return &Refusal{a, causeClientWithoutTLS, "has a REQUIRE clause", "connect with TLS"}
	case !in.ClientTLS && l.needsTLS && !in.Socket:
		return &Refusal{a, causeClientWithoutTLS, "is on a server with require_secure_transport", "connect with TLS"}
	}
	r := l.refuseAccount(a, in.ProxyTLS)
	for _, other := range l.accounts[in.User] {
		if r == nil && l.MariaDB && other.adminRole && l.match(other.Host, in.Client) != no {
			r = &Refusal{a, causeAdministrator, "may take a role of " + other.String() + " that bypasses read_only", "revoke that role from " + other.String()}
		}
	}
	return r
}

const listIt = "list it with its password: `zeroctl user add NAME --existing --password-stdin`"

// Uncheckable returns why a proxy does not even check the account's password, or nil.
func (a *Account) Uncheckable() *Refusal {
	switch {
	case strings.HasPrefix(a.User, ownPrefix) || strings.HasPrefix(a.User, "mysql.") || a.User == "mariadb.sys":
		return &Refusal{a, causeInternal, "belongs to zero or to the server", "use another account"}
	case a.User == "":
		return &Refusal{a, causeAnonymous, "is anonymous, and a server may prefer it to a named account", "drop it with DROP USER"}
	case slices.Contains(localHosts, a.Host):
		return &Refusal{a, causeLocal, "is only for the server's own host",
			"create the user for the clients' host too, with the same password and grants; keep this account, which views and triggers may have as their definer"}
	case a.Plugin == "ed25519":
		return &Refusal{a, causeOtherPlugin, "uses ed25519, whose login a proxy cannot repeat", listIt}
	case a.Plugin != Native && a.Plugin != SHA2:
		return &Refusal{a, causeOtherPlugin, "logs in with " + a.Plugin, "give it " + Native + " or " + SHA2}
	}
	return nil
}

// refuseAccount has the causes that depend on no address.
func (l *List) refuseAccount(a *Account, proxyTLS bool) *Refusal {
	switch r := a.Uncheckable(); {
	case r != nil:
		return r
	case a.admin:
		return &Refusal{a, causeAdministrator, "bypasses read_only, so it could write to a replica", "run `" + l.revoke(a) + "`, or connect to a server directly"}
	case a.needsCertificate:
		return &Refusal{a, causeCertificate, "requires a client certificate or a cipher, which a proxy cannot pass on", "change that to REQUIRE SSL, or list the user with a backend_user"}
	case !proxyTLS && (a.needsTLS || l.needsTLS):
		return &Refusal{a, causeProxyWithoutTLS, "requires TLS, and the proxies reach the servers without it",
			"run `zeroctl group encrypt`, or for certificates of your own set the group's tls and tls_ca"}
	}
	return nil
}

// refuseStandIns compares a client's account with those that the server may choose for the proxy.
func (l *List) refuseStandIns(a *Account, standIns []*Account, proxy Origin) *Refusal {
	if len(standIns) == 0 {
		return &Refusal{a, causeNotFromProxy, "does not cover the proxy at " + proxy.Addr.String(), l.showClient(a)}
	}
	for _, b := range standIns {
		switch {
		case a == b:
		case a.Expired:
			return &Refusal{a, causeExpired, "has an expired password", "set a new one with ALTER USER"}
		case b.User == "":
			return b.Uncheckable()
		case !slices.Equal(a.rights, b.rights):
			return l.differs(a, b, proxy, "which has other privileges or roles")
		case b.locked || b.Expired:
			return l.differs(a, b, proxy, "which is locked or expired")
		case a.Plugin != b.Plugin || a.EmptyPassword != b.EmptyPassword || b.needsCertificate:
			return l.differs(a, b, proxy, "which logs in differently")
		case a.Limited() || b.CountsFailures:
			return l.differs(a, b, proxy, "whose resource limits and failed logins are counted apart")
		}
	}
	return nil
}

func (l *List) differs(a, b *Account, proxy Origin, how string) *Refusal {
	return &Refusal{a, causeDiffers, fmt.Sprintf("would become %s through the proxy at %s, %s", b, proxy.Addr, how), l.showClient(a)}
}

// showClient is the remedy for accounts that depend on the client's host. It changes no account, because a view, a trigger or
// a routine fails once its definer is renamed or dropped, and one GRANT makes a second account differ.
func (l *List) showClient(a *Account) string {
	local := "give the application's host a proxy of its own, with `zeroctl invite --application " + a.User + "`"
	if l.MariaDB {
		return "let the servers see the client's address, with `zeroctl setup --client-address`, or " + local
	}
	return local
}

// revoke returns the REVOKE statements that make an account an ordinary one. It can then neither bypass read_only, nor set
// sql_log_bin=0.
func (l *List) revoke(a *Account) string {
	privileges := "SUPER, CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN, SESSION_VARIABLES_ADMIN"
	if l.MariaDB {
		privileges = "SUPER, READ_ONLY ADMIN, BINLOG ADMIN"
	}
	var statements []string
	for _, holder := range a.adminFrom {
		name := holder.String()
		if l.MariaDB && holder.role {
			name = quote(holder.User)
		}
		statements = append(statements, "REVOKE "+privileges+" ON *.* FROM "+name)
	}
	slices.Sort(statements)
	return strings.Join(statements, "; ")
}

// OfProxy reports whether the server would admit the client directly.
func (r *Refusal) OfProxy() bool { return r.Cause > causeClientWithoutTLS }

// ForHost reports whether the account would pass if the servers saw the client's address.
func (r *Refusal) ForHost() bool { return r.Cause == causeNotFromProxy || r.Cause == causeDiffers }
