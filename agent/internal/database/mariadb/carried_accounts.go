package mariadb

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// CarryAccounts returns the script of mysql.CarryAccounts.
func (s *Server) CarryAccounts(ctx context.Context, own core.Carried) (string, error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	accounts, err := own.Script(ctx, c.Session, "global_priv", "db", "tables_priv", "columns_priv", "procs_priv")
	if err != nil {
		return "", err
	}
	p, err := c.ChecksParams(ctx, "global_priv")
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString(accounts)
	if p.ProbeUser != "" {
		b.WriteString(lockPlugin)
	}
	if p.Strict {
		b.WriteString(core.DropChecks)
		writeChecks(&b, p)
	}
	return b.String(), nil
}
