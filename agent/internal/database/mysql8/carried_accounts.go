package mysql8

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// CarryAccounts returns the script of mysql.CarryAccounts.
func (s *Server) CarryAccounts(ctx context.Context, own core.Carried) (string, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	accounts, err := own.Script(ctx, c, "user", "global_grants", "db", "tables_priv", "columns_priv", "procs_priv")
	if err != nil {
		return "", err
	}
	plugins, err := c.CarryRows(ctx, "plugin", "TRUE")
	if err != nil {
		return "", err
	}
	p, err := c.ChecksParams(ctx, "user")
	if err != nil {
		return "", err
	}
	var all, checks script
	all.run("DELETE FROM mysql.plugin WHERE name LIKE 'rpl_semi_sync_%'") // under both its names, semi-sync does not load
	all.WriteString(plugins + accounts)
	if p.Strict {
		all.WriteString(core.DropChecks)
		checks.checks(p)
		all.run(core.ScriptStatements(checks.String())...)
	}
	return all.String(), nil
}
