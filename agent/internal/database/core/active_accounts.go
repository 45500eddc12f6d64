package core

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/grants"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// numNoSuchGrant is the answer of SHOW GRANTS for an account or role that does not exist.
const numNoSuchGrant = 1141

// activeAccount is an account or a role as the server enforces it. SHOW statements and USER_PRIVILEGES read the server's
// memory, which a write to the grant tables does not change.
type activeAccount struct {
	user       string
	name       string   // as in SQL
	definition string   // what follows CREATE USER, with the password's hash; empty for a role of MariaDB
	grants     []string // statements
}

// publicRole is the role of all accounts, from MariaDB 10.11 on.
const publicRole = "PUBLIC"

const quotedName = "`(?:[^`]|``)*`"

var (
	grantee      = regexp.MustCompile(`(?s)^'(.*)'@'(.*)'$`)
	defaultRoles = regexp.MustCompile(" DEFAULT ROLE (?:,?" + quotedName + "@" + quotedName + ")+")
	// emptyPassword matches an account of MySQL whose password is empty.
	emptyPassword = regexp.MustCompile(` IDENTIFIED WITH '(?:caching_sha2|sha256|mysql_native)_password' REQUIRE `)
)

// activeAccounts reads all accounts but the server's internal ones, and the roles that they have.
func (c accountChange) activeAccounts(ctx context.Context) (accounts []activeAccount, _ error) {
	rows, err := c.Query(ctx, "list the accounts", "SELECT DISTINCT CAST(GRANTEE AS BINARY) AS grantee FROM information_schema.USER_PRIVILEGES")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		parts := grantee.FindStringSubmatch(row["grantee"])
		if parts == nil {
			return nil, fmt.Errorf("information_schema.USER_PRIVILEGES has the grantee %q, which is no account", Clip(row["grantee"]))
		}
		a := activeAccount{user: parts[1], name: sqlquote.Name(parts[1]) + "@" + sqlquote.Name(parts[2])}
		if slices.Contains([]string{"mariadb.sys", "mysql.infoschema", "mysql.session", "mysql.sys"}, a.user) {
			continue
		}
		create, err := c.Value(ctx, "read "+a.name, "SHOW CREATE USER "+a.name)
		if err != nil {
			return nil, err
		}
		a.definition = strings.TrimPrefix(create, "CREATE USER ")
		if a.grants, err = c.grantsOf(ctx, a.name); err != nil {
			return nil, err
		}
		if clause := defaultRoles.FindString(a.definition); clause != "" { // MySQL's ALTER USER takes it only alone
			a.definition, a.grants = strings.Replace(a.definition, clause, "", 1), append(a.grants, "ALTER USER "+a.name+clause)
		}
		accounts = append(accounts, a)
	}
	if !c.onMariaDB() { // its roles are accounts
		return accounts, nil
	}
	return c.withRoles(ctx, accounts)
}

// withRoles adds MariaDB's roles, which only the grants of their holders show.
func (c accountChange) withRoles(ctx context.Context, accounts []activeAccount) ([]activeAccount, error) {
	roles := []string{publicRole}
	collect := func(lines []string) {
		for _, line := range lines {
			if role := grants.Role(line); role != "" && !slices.Contains(roles, role) {
				roles = append(roles, role)
			}
		}
	}
	for _, a := range accounts {
		collect(a.grants)
	}
	for i := 0; i < len(roles); i++ {
		lines, err := c.grantsOf(ctx, roles[i])
		if err != nil {
			return nil, err
		}
		collect(lines)
		accounts = append(accounts, activeAccount{name: roles[i], grants: lines})
	}
	return accounts, nil
}

// grantsOf returns nothing for an account that does not exist.
func (c accountChange) grantsOf(ctx context.Context, name string) (lines []string, _ error) {
	err := c.Each(ctx, "read the grants of "+name, "SHOW GRANTS FOR "+name, func(r Record) error {
		for _, grant := range r {
			lines = append(lines, grant)
		}
		return nil
	})
	if ErrNumber(err) == numNoSuchGrant {
		return nil, nil
	}
	return lines, err
}
