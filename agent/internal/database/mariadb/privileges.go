package mariadb

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// eventGrants are the further privileges of an agent that manages events.
var eventGrants = []string{"SUPER", "EVENT", "SET USER"}

// globalGrant matches a line of SHOW GRANTS that gives global privileges.
var globalGrant = regexp.MustCompile(`^GRANT ([A-Z_, ]+) ON \*\.\* TO `)

// withinSuper are the privileges whose statements SUPER also permits before 11.0.
var withinSuper = []string{"BINLOG ADMIN", "CONNECTION ADMIN", "REPLICATION SLAVE ADMIN", "SET USER"}

// lacks returns those global privileges that the session's account lacks. SHOW GRANTS includes the default role, the roles
// within it, and PUBLIC. Its lines hold a password's hash: keep them out of logs and errors.
func (c *session) lacks(ctx context.Context, v core.Version, needed []string) ([]string, error) {
	var held []string
	err := c.Each(ctx, "show grants", "SHOW GRANTS", func(r core.Record) error {
		for _, line := range r {
			if m := globalGrant.FindStringSubmatch(line); m != nil {
				held = append(held, strings.Split(m[1], ", ")...)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return lacking(needed, held, v), nil
}

func lacking(needed, held []string, v core.Version) []string {
	super := slices.Contains(held, "SUPER")
	return slices.DeleteFunc(slices.Clone(needed), func(p string) bool {
		return slices.Contains(held, p) || slices.Contains(held, "ALL PRIVILEGES") ||
			p == "REPLICA MONITOR" && slices.Contains(held, "SLAVE MONITOR") ||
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
