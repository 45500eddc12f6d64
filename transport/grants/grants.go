package grants

import (
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Grant is one privilege on one object, both as SHOW GRANTS writes them, but always with backticks.
type Grant struct {
	Privilege, On string
	// Revoked marks a partial revoke, with which MySQL takes one database out of a global privilege.
	Revoked bool
}

// List has the grants of an account.
type List []Grant

const quotedName = "(?:`(?:[^`]|``)*`|\"(?:[^\"]|\"\")*\")"

var (
	columns   = `\((?:` + quotedName + `|[^)])*\)`
	privilege = regexp.MustCompile(`[A-Z][A-Z0-9_ ]*(?:` + columns + `)?`)
	object    = `(?:[A-Z ]+ )?(?:\*|` + quotedName + `)\.(?:\*|` + quotedName + `)`
	grantLine = regexp.MustCompile(`^(GRANT|REVOKE) ((?:[A-Z0-9_, ]|` + columns + `)+?) ON (` + object + `) (?:TO|FROM) `)
	roleLine  = regexp.MustCompile(`^GRANT (` + quotedName + `) TO `)
	name      = regexp.MustCompile(quotedName)
)

// Read leaves out USAGE, and the lines about roles and proxy users.
func Read(lines ...string) (list List) {
	for _, line := range lines {
		m := grantLine.FindStringSubmatch(line)
		if m == nil || m[2] == "USAGE" {
			continue
		}
		for _, p := range privilege.FindAllString(m[2], -1) {
			list = append(list, Grant{withBackticks(p), withBackticks(m[3]), m[1] == "REVOKE"})
		}
	}
	return list
}

// withBackticks undoes ANSI_QUOTES.
func withBackticks(text string) string {
	return name.ReplaceAllStringFunc(text, func(quoted string) string { return sqlquote.Name(sqlquote.Unquote(quoted)) })
}

// Role returns the quoted name of the MariaDB role that a line grants, or "".
func Role(line string) string {
	if m := roleLine.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

// Database returns the name of the object's database, or "" for a global privilege.
func (g Grant) Database() string {
	if quoted := name.FindString(g.On); quoted != "" {
		return sqlquote.Unquote(quoted)
	}
	return ""
}

// Everywhere reports whether a privilege is global, and revoked on no database.
func (l List) Everywhere(privilege string) bool {
	covers := func(g Grant) bool { return g.Privilege == privilege || g.Privilege == "ALL PRIVILEGES" }
	return slices.ContainsFunc(l, func(g Grant) bool { return covers(g) && g.On == "*.*" }) &&
		!slices.ContainsFunc(l, func(g Grant) bool { return covers(g) && g.Revoked })
}
