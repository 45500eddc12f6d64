package core

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
)

// LoginProcedures returns the statements that let proxies check the logins of the server's own accounts. They follow
// those of ChecksSQL.
func LoginProcedures(flavor Flavor, p InitParams) []string {
	if p.ProbeUser == "" {
		return nil
	}
	create := accounts.Procedures(flavor == MariaDB, Account(p.AgentUser, p.AgentHosts[0]), p.ProbeUser)
	return append(create, GrantChecks(Account(p.ProbeUser, p.ProbeHost)))
}

// MissingLoginProcedures returns what brings the server's LoginProcedures up to date for a key, which may be empty. It is nothing on a server without ProbeUser.
// The agent needs strict accounts, with which it reads the grant tables.
func (s *Server) MissingLoginProcedures(ctx context.Context, flavor Flavor, key accounts.CheckKey) (statements []string, _ error) {
	users := "mysql.user"
	if flavor == MariaDB {
		users = "mysql.global_priv"
	}
	const query = "SELECT Host AS host, (SELECT COUNT(*) FROM mysql.db d WHERE d.User = u.User AND d.Host = u.Host AND Db = '%[1]s' AND Execute_priv = 'Y') AS granted" +
		" FROM %[2]s u WHERE User = '%[3]s'"
	_, err := s.TryLocal(ctx, s.Cfg.User, s.Cfg.Password, func(own *Session) (Access, error) {
		agent, _, err := own.Account(ctx, s.Cfg.User)
		if err != nil {
			return agent, err
		}
		probes, err := own.Query(ctx, "look for the probe's accounts", fmt.Sprintf(query, ChecksDatabase, users, ProbeUser))
		if err != nil || len(probes) == 0 {
			return agent, err
		}
		routines, err := own.Query(ctx, "look for the procedures of logins",
			"SELECT ROUTINE_NAME AS name, ROUTINE_COMMENT AS comment FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = '"+ChecksDatabase+"'")
		present := map[string]string{}
		for _, r := range routines {
			present[r["name"]] = r["comment"]
		}
		if upkeep := key.Upkeep(flavor == MariaDB, Account(agent.User, agent.Host), ProbeUser, present); len(upkeep) > 0 {
			prepare, _ := ChecksSQL(InitParams{AgentUser: agent.User, AgentHosts: []string{agent.Host}})
			statements = slices.Concat(prepare, upkeep)
		}
		for _, probe := range probes {
			if probe["granted"] == "0" {
				statements = append(statements, GrantChecks(Account(ProbeUser, strings.ReplaceAll(probe["host"], "'", "''"))))
			}
		}
		return agent, err
	})
	return statements, err
}

// AddLoginProcedures runs the result of MissingLoginProcedures, on a primary or a replica.
func (d DBA) AddLoginProcedures(ctx context.Context, s *Server, flavor PasswordFlavor, statements []string) error {
	admin, err := d.Open(ctx, s)
	if err != nil {
		return err
	}
	defer admin.End()
	return s.writeUnlogged(ctx, admin.Session, flavor, "add the procedures of logins", statements)
}

// PasswordKey returns the private RSA key of MySQL's caching_sha2_password, in PEM.
func (s *Server) PasswordKey(ctx context.Context) (string, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	rows, err := c.Query(ctx, "find the RSA key", "SELECT @@datadir AS dir, @@caching_sha2_password_private_key_path AS path")
	if err != nil {
		return "", err
	}
	return accounts.ReadPasswordKey(rows[0]["dir"], rows[0]["path"])
}
