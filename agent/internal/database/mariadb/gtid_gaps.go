package mariadb

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// stopApplying stops the SQL thread, and refuses a replica whose last transactions have left a gap (see skipped).
// The next START SLAVE or CHANGE MASTER would erase the error that reveals the gap.
func (c *session) stopApplying(ctx context.Context) (*core.Replication, error) {
	if err := c.Exec(ctx, "stop sql thread", "STOP SLAVE SQL_THREAD"); err != nil {
		return nil, err
	}
	if err := c.restoreParallelMode(ctx); err != nil {
		return nil, err
	}
	r, err := c.SingleSource(ctx)
	if err == nil {
		err = c.skipped(ctx, r)
	}
	return r, err
}

// skipped refuses a replica that has a [core.Gap], because restarted replication would skip the missing transaction.
func (c *session) skipped(ctx context.Context, r *core.Replication) error {
	if r == nil || r.SQLErrno != core.NumGTIDOrder {
		return nil
	}
	_, _, applied, err := c.gtids(ctx)
	if err != nil {
		return err
	}
	return core.Gap(r, applied)
}

// loggedGap is a gap on a replica whose errant transactions are all in its binary log. As with ErrErrantData, only a rebuild
// helps, and SaveErrant can save all that the rebuild would lose.
type loggedGap struct{ error }

func (g loggedGap) Unwrap() []error { return []error{g.error, core.ErrErrantData} }

// judgeGap returns an error of skipped, as a loggedGap if it is one.
func (c *session) judgeGap(ctx context.Context, gap error, source core.GTIDState) error {
	if !errors.Is(gap, core.ErrErrant) { // the positions could not be read
		return gap
	}
	errant, _, _, err := c.errant(ctx, source, false)
	if err == nil {
		_, err = c.errantStatements(ctx, errant, source)
	}
	if err == nil || errors.Is(err, core.ErrErrantData) {
		return loggedGap{gap}
	}
	return fmt.Errorf("%w; %w", gap, err)
}
