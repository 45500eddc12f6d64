package stage

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
)

// accountsEdition turns server_accounts on.
const accountsEdition = 3

// addLoginProcedures creates what zeroagent init prints only with strict accounts.
func (s *Stage) addLoginProcedures(ctx context.Context, cfg Config) error {
	if cfg.Edition < accountsEdition || cfg.StrictAccounts {
		return nil
	}
	for _, server := range s.Servers {
		flavor := mysql.Flavor(server.Flavor())
		statements := []string{"CREATE DATABASE IF NOT EXISTS " + mysql.ChecksDatabase, mysql.GrantChecks("zero_probe")}
		statements = append(statements, accounts.Procedures(flavor == mysql.MariaDB, "CURRENT_USER", "zero_probe")...)
		script := "SET SESSION sql_log_bin=0; " + mysql.Unlogged(flavor, strings.Join(statements, "; ")) + "; SET SESSION sql_log_bin=1"
		if err := server.Exec(ctx, script); err != nil {
			return fmt.Errorf("create the procedures of logins on %s: %w", server.Name(), err)
		}
	}
	return nil
}
