package core

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/transport/site"
)

// OwnLimit exempts an account from the global max_user_connections, which applies to those with a limit of 0. Its number is the
// highest max_connections, because the connections of zero's accounts grow with the number of proxies.
const OwnLimit = " WITH MAX_USER_CONNECTIONS 100000"

// ownAccounts is a condition on a grant table. It adds the other site's account to those of users.
func ownAccounts(users []string) string {
	return "Host <> '' AND (" + isAny("User", users...) + " OR INSTR(User, '" + site.UserPrefix + "') = 1)"
}

// UnderGlobalLimit reports whether the global max_user_connections applies to one of zero's accounts, or a limit keeps the agent out.
func (s *Server) UnderGlobalLimit(ctx context.Context, users []string) (bool, error) {
	c, err := s.WorkSession(ctx)
	if RefusalOf(err) == RefusedLimit {
		return true, nil
	} else if err != nil {
		return false, err
	}
	defer c.Close()
	limited, err := c.underGlobalLimit(ctx, users)
	return len(limited) > 0, err
}

// underGlobalLimit returns those accounts. One with a limit of its own is as an operator wants it.
func (c *Session) underGlobalLimit(ctx context.Context, users []string) (accounts []string, _ error) {
	const what = "read the connection limits of zero's accounts"
	v, err := c.One(ctx, what, "SELECT @@global.max_user_connections AS most /*M! , 1 AS mariadb */")
	if err != nil || v["most"] == "0" {
		return nil, err
	}
	from := "mysql.user WHERE max_user_connections = 0"
	if v["mariadb"] != "" {
		from = "mysql.global_priv WHERE IFNULL(JSON_VALUE(Priv, '$.max_user_connections'), 0) = 0"
	}
	rows, err := c.Query(ctx, what, "SELECT User, Host FROM "+from+" AND "+ownAccounts(users))
	for _, row := range rows {
		accounts = append(accounts, Account(strings.ReplaceAll(row["User"], "'", "''"), strings.ReplaceAll(row["Host"], "'", "''")))
	}
	return accounts, err
}

// SetOwnLimits gives OwnLimit to the accounts of UnderGlobalLimit, on this server alone.
func (d DBA) SetOwnLimits(ctx context.Context, s *Server, users []string, mariaDB, mySQL PasswordFlavor) error {
	admin, err := d.Open(ctx, s)
	if err != nil {
		return err
	}
	defer admin.End()
	flavor, err := flavorOfAdmin(ctx, admin.Session, mariaDB, mySQL)
	if err != nil {
		return err
	}
	limited, err := admin.underGlobalLimit(ctx, users)
	if err != nil || len(limited) == 0 {
		return err
	}
	names := strings.Join(limited, ", ")
	if err := s.writeUnlogged(ctx, admin.Session, flavor, "set the connection limit of "+names, []string{"ALTER USER " + names + OwnLimit}); err != nil {
		return err
	}
	s.Log.Info("zero's accounts have got a connection limit of their own, in place of max_user_connections", "accounts", names)
	return nil
}
