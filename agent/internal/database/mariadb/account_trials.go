package mariadb

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TryAgent logs in anew as the agent and its guard do.
func (s *Server) TryAgent(ctx context.Context) (core.Access, error) {
	needed := agentGrants
	if s.Cfg.ManageEvents {
		needed = slices.Concat(needed, eventGrants)
	}
	return s.TryOwn(ctx, func(c *core.Session) (core.Access, error) {
		return s.wrap(c).access(ctx, s.Cfg.User, needed, tablesOf(s.Cfg.StrictAccounts))
	})
}

// TryBackup logs in as mariadb-backup would.
func (s *Server) TryBackup(ctx context.Context, user string, password func() (string, error)) (core.Access, error) {
	return s.TryLocal(ctx, user, password, func(c *core.Session) (core.Access, error) { return s.wrap(c).access(ctx, user, backupGrants, nil) })
}

// TrySource logs in to another server as replication would, with its TLS. It requests no binary log, because the
// server would take that for a replica.
func (s *Server) TrySource(ctx context.Context, src core.Source) (core.Access, error) {
	a := core.Access{User: s.Cfg.ReplicationUser}
	if _, err := s.sourceOptions(src); err != nil { // reads the password, and checks that CHANGE MASTER takes it
		return a, fmt.Errorf("%w: %w", core.ErrSecret, err)
	}
	c, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return a, err
	}
	defer c.End()
	return c.access(ctx, a.User, []string{"REPLICATION SLAVE"}, nil)
}

func (c *session) access(ctx context.Context, user string, needed, tables []string) (core.Access, error) {
	a, version, err := c.Account(ctx, user)
	if err != nil {
		return a, err
	}
	v, err := core.ParseVersion(version)
	if err != nil {
		return a, err
	}
	if a.Lacks, err = c.lacks(ctx, v, needed); err != nil {
		return a, err
	}
	a.Unreadable, err = c.unreadable(ctx, tables)
	return a, err
}
