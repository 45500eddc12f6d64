package core

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/markers"
)

// grantTables list privileges by User and Host. The first of each flavor has a row for every account.
var grantTables = map[Flavor][]string{
	MariaDB: {
		`(SELECT User, Host, COALESCE(JSON_VALUE(Priv, '$.access'), 0) AS global_priv, COALESCE(JSON_VALUE(Priv, '$.default_role'), '') AS Role,
COALESCE(JSON_VALUE(Priv, '$.account_locked'), '0') IN ('1', 'true') AS account_locked FROM mysql.global_priv WHERE Host <> '')`,
		"mysql.roles_mapping", "mysql.db", "mysql.tables_priv", "mysql.columns_priv", "mysql.procs_priv",
	},
	MySQL: {
		"(SELECT u.*, User_attributes->'$.Restrictions' AS revoked_priv FROM mysql.user u)",
		"(SELECT USER AS User, HOST AS Host, PRIV AS dynamic_priv FROM mysql.global_grants)",
		"(SELECT TO_USER AS User, TO_HOST AS Host, CONCAT(FROM_USER, '@', FROM_HOST) AS Role FROM mysql.role_edges)",
		"mysql.db", "mysql.tables_priv", "mysql.columns_priv", "mysql.procs_priv",
	},
}

// grantColumns say what an account may do, as do the columns that end in _priv.
var grantColumns = []string{"Db", "Table_name", "Column_name", "Routine_name", "Routine_type", "Role", "account_locked"}

// UnevenUsers returns, sorted, the users with several accounts whose privileges differ. It logs in anew, so that it delays
// no switch. Only strict accounts must be able to read all grant tables. Otherwise the readable ones are compared.
func (s *Server) UnevenUsers(ctx context.Context) (users []string, err error) {
	_, err = s.TryLocal(ctx, s.Cfg.User, s.Cfg.Password, func(c *Session) (Access, error) {
		grants, err := s.grantsByHost(ctx, c)
		for user, hosts := range grants {
			sets := slices.Collect(maps.Values(hosts))
			if slices.ContainsFunc(sets, func(set grantRows) bool { return !maps.Equal(set, sets[0]) }) {
				users = append(users, user)
			}
		}
		return Access{}, err
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(users)
	return users, nil
}

// grantRows is the set of one account's rows in the grant tables.
type grantRows map[string]bool

// grantsByHost returns the rows of the users that have several accounts, by user and host.
func (s *Server) grantsByHost(ctx context.Context, c *Session) (map[string]map[string]grantRows, error) {
	tables, users := grantTables[s.Flavor()], map[string]map[string]grantRows{}
	for i, table := range tables {
		query := "SELECT t.* FROM " + table + " t WHERE t.User IN (SELECT User FROM " + tables[0] + " a GROUP BY User HAVING COUNT(*) > 1)"
		err := c.Each(ctx, "compare the accounts of each user", query, func(r Record) error {
			user, host := r["User"], r["Host"]
			if i == 0 {
				if users[user] == nil {
					users[user] = map[string]grantRows{}
				}
				users[user][host] = grantRows{}
			}
			if rows := users[user][host]; rows != nil && r["Db"] != ChecksDatabase && r["Db"] != markers.Database {
				maps.DeleteFunc(r, func(column, _ string) bool {
					return !strings.HasSuffix(column, "_priv") && !slices.Contains(grantColumns, column)
				})
				rows[fmt.Sprintf("%d %q", i, map[string]string(r))] = true
			}
			return nil
		})
		if err != nil && (s.Cfg.StrictAccounts || ErrNumber(err) != NumTableAccess) {
			return nil, err
		}
	}
	return users, nil
}
