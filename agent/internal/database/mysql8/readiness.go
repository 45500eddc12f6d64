package mysql8

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const commitOrder = "replica_preserve_commit_order"

// Readiness reads the named variables, and what else core.Readiness has. MySQL has no domains.
func (s *Server) Readiness(ctx context.Context, variables []string) (core.Readiness, error) {
	return core.Ask(ctx, s.Server, s.Readying, func(ctx context.Context, c *core.Session) (r core.Readiness, _ error) {
		v, err := globalVariables(ctx, c, slices.Concat(variables, core.DirectoryVariables, []string{"version", "binlog_encryption", commitOrder}))
		if err != nil {
			return r, err
		}
		if r.Version, err = core.ParseVersion(v["version"]); err != nil {
			return r, err
		}
		status, err := c.Settings(ctx, "read status", "SHOW GLOBAL STATUS LIKE 'Threads_connected'")
		if err != nil {
			return r, err
		}
		r.Variables, r.Directories, r.Connections = v, core.DirectoriesOf(v), status.Uint("Threads_connected")
		if r.Skipped, err = s.passed.count(ctx, c, v.On(commitOrder)); err != nil {
			return r, err
		}
		if v.On("binlog_encryption") {
			keys, err := c.Keys(ctx)
			if err != nil {
				return r, err
			}
			if _, err := keys.Keyring(); err != nil {
				r.KeyFault = err.Error()
			}
		}
		r.Hazards, err = hazards(ctx, c, s.Cfg.SemiSync)
		return r, err
	})
}

// LogsAfter refuses, because its result cannot hold a MySQL set.
func (s *Server) LogsAfter(context.Context) (core.GTIDPos, error) {
	return nil, fmt.Errorf("%w: on MySQL, State.GTIDPurged says where the binary logs begin", core.ErrUnsupported)
}
