package mysql8

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// withinSuper are the privileges whose statements SUPER also permits.
var withinSuper = []string{
	"BINLOG_ADMIN", "CONNECTION_ADMIN", "REPLICATION CLIENT", "REPLICATION_SLAVE_ADMIN", "SYSTEM_VARIABLES_ADMIN",
	"SET_USER_ID", "SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER",
}

// eventGrants returns the further privileges of an agent that manages events.
func eventGrants(v core.Version) []string {
	if v.AtLeast(8, 2) {
		return definerGrants
	}
	return oldDefinerGrants
}

// TryAgent logs in anew as the agent and its guard do.
func (s *Server) TryAgent(ctx context.Context) (core.Access, error) {
	return s.TryOwn(ctx, func(c *core.Session) (core.Access, error) {
		needed := agentGrants
		if v, _ := s.Greeted(); s.Cfg.ManageEvents {
			needed = slices.Concat(needed, eventGrants(v))
		}
		a, err := access(ctx, c, s.Cfg.User, needed)
		if err != nil {
			return a, err
		}
		_, err = c.Query(ctx, "read the performance schema", "SELECT 1 FROM performance_schema.threads, performance_schema.replication_connection_status LIMIT 0")
		if core.ErrNumber(err) == core.NumTableAccess {
			a.Unreadable, err = []string{performanceSchema}, nil
		}
		return a, err
	})
}

// TryBackup logs in as a full backup would.
func (s *Server) TryBackup(ctx context.Context, user string, password func() (string, error)) (core.Access, error) {
	return s.TryLocal(ctx, user, password, func(c *core.Session) (core.Access, error) { return access(ctx, c, user, backupGrants) })
}

// TrySource logs in to another server as replication would. It requests no binary log.
func (s *Server) TrySource(ctx context.Context, src core.Source) (core.Access, error) {
	a := core.Access{User: s.Cfg.ReplicationUser}
	if s.Cfg.ReplicationPassword != nil {
		password, err := s.Cfg.ReplicationPassword()
		if err == nil {
			err = validateReplicationPassword(password)
		}
		if err != nil {
			return a, fmt.Errorf("%w: %w", core.ErrSecret, err)
		}
	}
	switch t, err := s.SourceTLS(ctx); {
	case err != nil:
		return a, err
	case t != nil && t.Verify && t.CA == "" && t.CAPath == "":
		return a, errors.New("MySQL verifies a source only against a named authority: give the agent --replication-tls-ca")
	}
	c, err := s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return a, err
	}
	defer c.End()
	return access(ctx, c.Session, a.User, replicationGrants(s.Cfg.StrictAccounts))
}

// TryDonor logs in to another server as a clone would.
func (s *Server) TryDonor(ctx context.Context, src core.Source) (core.Access, error) {
	user, _ := s.CloneLogin()
	c, err := s.DialDonor(ctx, src)
	if err != nil {
		return core.Access{User: user}, err
	}
	defer c.End()
	return access(ctx, c.Session, user, cloneGrants)
}

func access(ctx context.Context, c *core.Session, user string, needed []string) (core.Access, error) {
	a, _, err := c.Account(ctx, user)
	if err == nil {
		a.Lacks, err = lacking(ctx, c, needed)
	}
	return a, err
}

// lacking returns those global privileges that the session lacks. SHOW GRANTS includes the active roles. A privilege that is
// revoked for one schema counts as lacking, and a global GRANT ends that partial revoke.
func lacking(ctx context.Context, c *core.Session, needed []string) ([]string, error) {
	held, err := c.Grants(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(needed), func(p string) bool {
		return held.Everywhere(p) || held.Everywhere("SUPER") && slices.Contains(withinSuper, p)
	}), nil
}

// RequiredTLS returns the strictest demand among the user's accounts. The agent may not read hashes, so the password selects none.
func (Dialect) RequiredTLS(ctx context.Context, c *core.Session, user, _ string) (string, error) {
	accounts, err := c.Query(ctx, "read the replication account", "SELECT ssl_type FROM mysql.user WHERE User = ?", user)
	strictest := ""
	for _, a := range accounts {
		strictest = max(strictest, map[string]string{"X509": core.RequireX509, "SPECIFIED": core.RequireSpecified}[a["ssl_type"]])
	}
	return strictest, err
}
