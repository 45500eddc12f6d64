package conf

import (
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

const serverAccountsKey = "server_accounts"

// accountsMark begins each line that proxies below feature level 21 must not see: that key, and the users without a password.
const accountsMark = "#accounts "

var accountsComment = regexp.MustCompile(`(?m)^` + accountsMark)

func hideAccounts(lines string) string { return strings.ReplaceAll(lines, "\n", "\n"+accountsMark) }

// HasServerAccountsKey reports whether the document has the key server_accounts, which needs feature level 21 even if it is false.
func (c *Config) HasServerAccountsKey() bool {
	return slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.accountsGiven })
}

// serverAccountsIn reports whether a host group exists and admits its servers' accounts.
func (c *Config) serverAccountsIn(group string) bool {
	g, ok := c.HostGroup(group)
	return ok && g.ServerAccounts
}

// readOwner decides whether the servers or the entry has a user's password.
func (p *reader) readOwner(m *mapping, c *Config, u *User) {
	u.ServerOwned = !m.has("password") && c.serverAccountsIn(u.HostGroup)
	if !u.ServerOwned {
		if !p.opts.Dev {
			p.require(m, "password")
		}
		return
	}
	for _, key := range []string{"second_password", "password_hashed", "backend_user"} {
		if m.has(key) {
			m.fail(key, "there is no password beside it; give one, or remove this key so that the servers check the password")
		}
	}
	if p.serverOwned == nil {
		p.serverOwned = map[ast.Node]bool{}
	}
	p.serverOwned[m.fields["host_group"]] = true
}

// onlyServerOwned reports whether a node is an entry of users without a password, or a list of only such entries.
func (f *findings) onlyServerOwned(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.MappingNode:
		return f.serverOwned[valueAt(n, "host_group")]
	case *ast.SequenceNode:
		return len(n.Values) > 0 && !slices.ContainsFunc(n.Values, func(entry ast.Node) bool { return !f.onlyServerOwned(entry) })
	}
	return false
}
