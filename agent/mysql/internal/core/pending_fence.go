package core

import (
	"context"
	"slices"
	"strings"
)

// FencePending reports whether the statement of SetReadOnly waits in the server for its lock. New writes then queue behind it.
func (o *Roles) FencePending(ctx context.Context) (bool, error) {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	fences, err := c.Query(ctx, "look for the pending read_only",
		"SELECT STATE FROM information_schema.PROCESSLIST WHERE USER = ? AND INFO = ?", o.s.Cfg.User, o.sql.Fence)
	return slices.ContainsFunc(fences, func(r Record) bool { return waitsForLock(r["STATE"]) }), err
}

func waitsForLock(state string) bool {
	return strings.HasPrefix(state, "Waiting for") && strings.HasSuffix(state, " lock")
}
