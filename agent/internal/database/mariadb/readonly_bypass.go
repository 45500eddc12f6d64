package mariadb

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Bypass names the accounts that can write on a read-only server, except the agent's account and Config.AdminUsers.
func (s *Server) Bypass(ctx context.Context) ([]string, error) {
	w, err := ask(ctx, s, s.Bypassing, func(ctx context.Context, c *session) (*writers, error) {
		v, err := c.Version(ctx)
		if err != nil {
			return nil, err
		}
		return c.writers(ctx, v)
	})
	if err != nil {
		return nil, fmt.Errorf("accounts that bypass read_only: %w", err)
	}
	return w.except(append(slices.Clone(s.Cfg.AdminUsers), s.Cfg.User)), nil
}

// BypassAt implements mysql.MariaDBBypass.
func BypassAt(ctx context.Context, c *core.Session, v core.Version) ([]string, error) {
	w, err := (&session{Session: c}).writers(ctx, v)
	if err != nil {
		return nil, err
	}
	return w.except(nil), nil
}
