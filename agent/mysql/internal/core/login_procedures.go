package core

import (
	"context"
	"fmt"
	"slices"
	"strconv"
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

// MissingLoginProcedures returns what the server lacks of LoginProcedures. It is nothing on a server without ProbeUser.
// The agent needs strict accounts, with which it reads the grant tables.
func (s *Server) MissingLoginProcedures(ctx context.Context, flavor Flavor) (statements []string, _ error) {
	users := "mysql.user"
	if flavor == MariaDB {
		users = "mysql.global_priv"
	}
	const query = "SELECT Host AS host, (SELECT COUNT(*) FROM mysql.db d WHERE d.User = u.User AND d.Host = u.Host AND Db = '%[1]s' AND Execute_priv = 'Y') AS granted," +
		" (SELECT COUNT(*) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = '%[1]s' AND %[4]s) AS present FROM %[2]s u WHERE User = '%[3]s'"
	_, err := s.TryLocal(ctx, s.Cfg.User, s.Cfg.Password, func(own *Session) (Access, error) {
		agent, _, err := own.Account(ctx, s.Cfg.User)
		if err != nil {
			return agent, err
		}
		probes, err := own.Query(ctx, "look for the procedures of logins", fmt.Sprintf(query, ChecksDatabase, users, ProbeUser, accounts.Current))
		create := accounts.Procedures(flavor == MariaDB, Account(agent.User, agent.Host), ProbeUser)
		if len(probes) > 0 && probes[0]["present"] != strconv.Itoa(len(create)) {
			prepare, _ := ChecksSQL(InitParams{AgentUser: agent.User, AgentHosts: []string{agent.Host}})
			statements = slices.Concat(prepare, []string{accounts.DropOutdated}, create)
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
