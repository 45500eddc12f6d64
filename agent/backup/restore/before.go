package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// Resolve sets GTID to the position that precedes the transaction Before. Any other target stays as it is.
func (t Target) Resolve(ctx context.Context, c full.Catalog) (_ Target, err error) {
	if t.Before.Seq == 0 {
		return t, nil
	}
	line, _, _ := c.Surviving() // the transaction chooses its branch
	t.beforeAt, err = line.Before(ctx, t.Before)
	if errors.Is(err, history.ErrNoTransaction) {
		err = fmt.Errorf("%w: %w; it ends at %q, and zeroctl backup find lists its transactions", ErrNotReached, err, line.Archived())
		return t, errors.Join(err, errors.Join(c.Damage...))
	}
	t.GTID = t.beforeAt.Position
	return t, err
}

func (p plan) proofBefore() string {
	return fmt.Sprintf("the next transaction is %s, of %s", p.target.Before, stamp(p.target.beforeAt.Time))
}

func (p plan) warningsBefore() (list []string) {
	next := p.target.GTID.Merge(nil)
	next[p.target.Before.Domain] = p.target.Before
	if !p.surviving.Passes(next, time.Now()) {
		list = append(list, fmt.Sprintf("%s is not on the branch that leads to %s", p.target.Before, p.surviving.Tip))
	}
	if p.target.beforeAt.Secondhand && len(p.surviving.Tip.Merge(next)) > 1 {
		list = append(list, fmt.Sprintf("only a replica's log has %s, so the other GTID domains stop where that replica was", p.target.Before))
	}
	return list
}
