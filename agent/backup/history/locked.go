package history

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
)

// locked reports whether the archive lacks the key of a piece.
func (t *Tree) locked(p piece) bool { return t.archive.Keys.Reads(p.Recipients) != nil }

// outline passes to note each writer's first and last transaction, as the manifest lists them. That places a piece in the
// tree although its key is missing. If the manifest lists none, the error says why the piece is unreadable.
func (t *Tree) outline(p piece, note func(binlog.Transaction)) error {
	marks, err := p.Landmarks()
	if err == nil && len(marks) == 0 {
		return t.archive.Reads(*p.Segment)
	}
	for _, tx := range marks {
		note(tx)
	}
	return err
}

// openRoute leaves out the locked pieces. Another server may have encrypted its copy to another key.
func (l Line) openRoute() *route {
	r := l.route()
	r.ahead = slices.DeleteFunc(r.ahead, l.tree.locked)
	return r
}

// lockedAfter returns the error of a locked piece that continues pos, or nil.
func (l Line) lockedAfter(pos mysql.GTIDPos) error {
	if !slices.ContainsFunc(l.tree.pieces, l.tree.locked) {
		return nil
	}
	r := l.route()
	r.ahead = slices.DeleteFunc(r.ahead, func(p piece) bool { return !l.tree.locked(p) })
	if p, ok := r.next(pos); ok {
		return l.tree.archive.Reads(*p.Segment)
	}
	return nil
}

// Reads tells from the manifests whether the archive's keys suffice for Copy. The error wraps crypt.ErrNoKey.
func (l Line) Reads(from mysql.GTIDPos, until time.Time) error {
	if !slices.ContainsFunc(l.tree.pieces, l.tree.locked) {
		return nil
	}
	w := l.openRoute().reach(from)
	if !until.IsZero() && !w.Time.Before(until) {
		return nil
	}
	return l.lockedAfter(w.Position)
}
