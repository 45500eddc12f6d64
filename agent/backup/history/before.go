package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
)

// ErrNoTransaction means that no readable segment holds a GTID.
var ErrNoTransaction = errors.New("the archive has no such transaction")

// Moment is the point just before a transaction.
type Moment struct {
	Position mysql.GTIDPos // of all domains; never nil
	Time     time.Time     // the transaction's timestamp
	// Secondhand means that a replica's log gave the position. A replica may commit other domains in another order.
	Secondhand bool
}

// Before reads the position at which g's writer was just before g. The transaction may be on any branch.
func (l Line) Before(ctx context.Context, g mysql.GTID) (Moment, error) {
	for holders := l.holders(l.tree.pieces, g); len(holders) > 0; {
		p := holders[0]
		holders = holders[1:]
		if p.Folded() {
			parts, err := l.tree.unfold(ctx, p)
			if err != nil {
				return Moment{}, err
			}
			holders = append(l.holders(parts, g), holders...)
			continue
		}
		var m Moment
		err := Retry(ctx, func() (err error) {
			m, err = l.tree.before(ctx, p, g)
			return err
		})
		if !l.tree.Survives(err) {
			return Moment{}, err
		}
		if err != nil || m.Position == nil {
			continue
		}
		if m.Secondhand && l.has(g) {
			m.Position = l.without(m.Position)
		}
		return m, nil
	}
	return Moment{}, fmt.Errorf("%w: %s", ErrNoTransaction, g)
}

// holders returns the pieces whose runs span g. The writer's own log comes first, unless it may have reused the GTID.
func (l Line) holders(pieces []piece, g mysql.GTID) (list []piece) {
	for _, p := range pieces {
		if slices.ContainsFunc(p.runs, func(r run) bool { return r.holds(g) }) {
			list = append(list, p)
		}
	}
	doubtful := l.doubtful()
	rank := func(p piece) int {
		switch {
		case doubtful[p.Log]:
			return 3
		case l.tree.locked(p):
			return 2
		case p.ServerID != g.Server:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b piece) int { return cmp.Compare(rank(a), rank(b)) })
	return list
}

// before returns the zero Moment if p lacks g, because a domain may skip numbers.
func (t *Tree) before(ctx context.Context, p piece, g mysql.GTID) (m Moment, err error) {
	at := p.before.Merge(nil)
	err = t.read(ctx, p.Segment, func(r *binlog.Reader) error {
		tx, err := r.Next()
		if err != nil {
			return err
		}
		if tx.GTID == g {
			m = Moment{Position: maps.Clone(at), Time: tx.Time, Secondhand: p.ServerID != g.Server}
		}
		at[tx.GTID.Domain] = tx.GTID
		return nil
	})
	return m, err
}

// without moves each domain of pos back to its last transaction on the line. That removes a replica's own, errant writes.
func (l Line) without(pos mysql.GTIDPos) mysql.GTIDPos {
	shared := mysql.GTIDPos{}
	for _, g := range pos {
		for g.Seq > 0 && !l.has(g) {
			g = l.tree.reignOf(g).since
		}
		if g.Seq > 0 {
			shared[g.Domain] = g
		}
	}
	return shared
}
