package mariadb

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// outOfOrder names the transaction that was not logged.
var outOfOrder = regexp.MustCompile(`binlog GTID (\d+-\d+-\d+) `)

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

// skipped refuses a replica that counts a rolled-back transaction as applied. This happens when a local write, even a
// FLUSH, takes the number of a transaction being applied. Parallel threads still commit later transactions and advance
// gtid_slave_pos, so restarted replication would skip the gap.
func (c *session) skipped(ctx context.Context, r *core.Replication) error {
	if r == nil || r.SQLErrno != core.NumGTIDOrder {
		return nil
	}
	found := outOfOrder.FindStringSubmatch(r.SQLError)
	if found == nil {
		return nil
	}
	failed, err := core.ParseGTID(found[1])
	if err != nil {
		return err
	}
	_, _, text, err := c.gtids(ctx)
	if err != nil {
		return err
	}
	applied, err := core.ParseGTIDPos(text)
	if err != nil || !applied.Covers(core.GTIDPos{failed.Domain: failed}) {
		return err
	}
	return fmt.Errorf("%s is missing here, though %s counts as applied: %w", failed, text, r.Err())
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
