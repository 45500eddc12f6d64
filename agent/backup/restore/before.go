package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Resolve finds the position of a target that names one transaction. On MariaDB it sets GTID. Any other target stays as it is.
func (t Target) Resolve(ctx context.Context, c full.Catalog) (_ Target, err error) {
	transaction := t.next().Union(t.through)
	if transaction.Empty() {
		return t, nil
	}
	if err := t.fits(c.MySQL()); err != nil {
		return t, err
	}
	line, _, _ := c.Survivor() // the transaction chooses its branch
	t.beforeAt, err = line.Before(ctx, transaction)
	if errors.Is(err, history.ErrNoTransaction) {
		err = fmt.Errorf("%w: %w; it ends at %q, and zeroctl backup find lists its transactions", ErrNotReached, err, line.Archived())
		return t, errors.Join(err, errors.Join(c.Damage...))
	}
	switch {
	case err != nil:
	case c.MySQL():
		t.set = new(t.beforeAt.Position.Union(t.through))
	default:
		t.GTID, err = mysql.PosOf(t.beforeAt.Position)
	}
	return t, err
}

func (p plan) proofBefore() string {
	return fmt.Sprintf("the next transaction is %s, of %s", p.target.next(), stamp(p.target.beforeAt.Time))
}

func (p plan) warningsBefore() (list []string) {
	position, _ := p.target.position()
	next := p.target.next().Union(position)
	if !p.surviving.Passes(next, time.Now()) {
		list = append(list, fmt.Sprintf("%s is not on the branch that leads to %s", p.target.next(), p.surviving.Tip()))
	}
	if domains, _ := p.surviving.Tip().Union(next).IDs(); p.target.beforeAt.Secondhand && len(domains) > 1 {
		list = append(list, fmt.Sprintf("only a replica's log has %s, so the other GTID domains stop where that replica was", p.target.next()))
	}
	return list
}
