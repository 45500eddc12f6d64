package mariadb

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/grants"
)

// eventGrants are the further privileges of an agent that manages events.
var eventGrants = []string{"SUPER", "EVENT", "SET USER"}

// withinSuper are the privileges whose statements SUPER also permits before 11.0.
var withinSuper = []string{"BINLOG ADMIN", "CONNECTION ADMIN", "REPLICATION SLAVE ADMIN", "SET USER"}

// lacks returns those global privileges that the session's account lacks. The default role, the roles within it, and PUBLIC count.
func (c *session) lacks(ctx context.Context, v core.Version, needed []string) ([]string, error) {
	held, err := c.Grants(ctx)
	if err != nil {
		return nil, err
	}
	return lacking(needed, held, v), nil
}

func lacking(needed []string, held grants.List, v core.Version) []string {
	super := held.Everywhere("SUPER")
	return slices.DeleteFunc(slices.Clone(needed), func(p string) bool {
		return held.Everywhere(p) || p == "REPLICA MONITOR" && held.Everywhere("SLAVE MONITOR") ||
			super && (p == "READ_ONLY ADMIN" && superWrites(v) || slices.Contains(withinSuper, p) && !v.AtLeast(11, 0))
	})
}

// unreadable returns those tables that the session may not read.
func (c *session) unreadable(ctx context.Context, tables []string) (denied []string, _ error) {
	for _, table := range tables {
		_, err := c.Query(ctx, "read "+table, "SET STATEMENT lock_wait_timeout=0 FOR SELECT * FROM "+table+" LIMIT 0")
		switch n := core.ErrNumber(err); {
		case n == core.NumTableAccess:
			denied = append(denied, table)
		case err != nil && n != core.NumLockWaitTimeout: // the server checks privileges before it locks
			return nil, err
		}
	}
	return denied, nil
}
