package clone

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const askOperator = "free space, or run `zeroctl clone start --delete-first`"

// mayMakeRoom reports whether a clone may delete anything for its copy.
func (r *Recipient) mayMakeRoom(p plan) bool {
	return p.DeleteFirst == api.DeleteAllowed || p.DeleteFirst == api.DeleteIfRedundant && r.cfg.MayDelete != nil || r.deleted()
}

// makeRoom deletes kept copies if that lets a copy of that size fit. Otherwise it deletes nothing, and returns the room
// for which the server's own data must go too. The result is nil if the copy fits now.
func (r *Recipient) makeRoom(ctx context.Context, p plan, size int64) (*room, error) {
	m, err := r.measure(p.layout, p.places, size)
	remains := r.deleted() && p.layout.Version.Flavor == mysql.MariaDB // of an interrupted deletion or swap
	if err != nil || m.short() == nil && !remains {
		return nil, err
	}
	switch free, before := m.withoutCopies(); {
	case free+m.own < m.least && !r.deleted():
		return nil, fmt.Errorf("the copy needs %d MiB, and %s would have %d MiB free even without the old data: %w", m.least>>20, m.dir, (free+m.own)>>20, unix.ENOSPC)
	case !r.mayMakeRoom(p):
		return nil, fmt.Errorf("%w: %s", m.short(), askOperator)
	case free < m.need || remains:
		return &m, nil
	case !r.unconditional(p) && r.cfg.Server.Ping(ctx) != nil:
		return nil, fmt.Errorf("%w; the data of earlier clones stays, because the server does not answer: %s", m.short(), askOperator)
	default:
		r.cfg.Logger.Warn("deleting the data that earlier clones have kept", "why", m.short())
		return nil, r.journal.expire(before)
	}
}

// unconditional reports whether the server's data may go without the keepers' comparison.
func (r *Recipient) unconditional(p plan) bool {
	return p.DeleteFirst == api.DeleteAllowed || exists(emptyMark(p.layout))
}

// permitDeleting gets the last permit for deleting the server's data, and deletes the kept copies. The agent is suspended,
// so the server has left the semi-sync set.
func (r *Recipient) permitDeleting(ctx context.Context, p plan, m *room) error {
	if !r.unconditional(p) {
		has, err := r.cfg.Server.Contents(ctx)
		if err == nil {
			err = r.cfg.MayDelete(ctx, p.ID, has.Executed)
		}
		if err != nil {
			return fmt.Errorf("%w; the old data stays (%w): %s", m.short(), err, askOperator)
		}
	}
	return r.journal.expire(time.Now())
}

// noteInPlace shows why this clone deletes the old data first.
func (r *Recipient) noteInPlace(why error) {
	r.cfg.Logger.Warn("this clone deletes the old data before it copies", "why", why)
	r.journal.note(func(rec *record) { rec.Status.InPlace = why.Error() })
	r.cfg.Changed()
}

func emptyMark(l mysql.Layout) string { return filepath.Join(l.DataDir, mysql.EmptyMark) }

// deleted reports whether a clone has deleted the server's data, and nothing has replaced it. An operator who restores the
// data directory removes the mark. A swap takes the mark away too, but may still be undone.
func (r *Recipient) deleted() bool {
	rec := r.journal.read()
	return rec.Deleted && (rec.Swapping || exists(emptyMark(rec.Layout)))
}

// markDeleted makes the server stand for nothing (R42). It precedes the deletion of the first file.
func (r *Recipient) markDeleted(l mysql.Layout) error {
	if err := r.journal.write(func(rec *record) { rec.Deleted = true }); err != nil {
		return err
	}
	if err := durable.Write(emptyMark(l), nil, 0o644); err != nil {
		return err
	}
	r.cfg.SetDeleted(true)
	return nil
}

// unmarkDeleted ends markDeleted for a server with complete data.
func (r *Recipient) unmarkDeleted() error {
	rec := r.journal.read()
	if !rec.Deleted {
		return nil
	}
	if err := mysql.RemoveEmptyMark(rec.Layout.DataDir); err != nil {
		return err
	}
	r.cfg.SetDeleted(false)
	return r.journal.writeOrRepeat(func(rec *record) { rec.Deleted = false })
}

// deleteFirst stops MariaDB and deletes its data. The agent stays suspended until the clone ends.
func (s *staged) deleteFirst(ctx context.Context, m *room) error {
	resume, err := s.cfg.Host.Suspend(ctx, s.ID, true)
	if err != nil {
		return err
	}
	s.resume = resume
	if err := s.recheck(ctx); err != nil {
		return err
	}
	if err := s.permitDeleting(ctx, s.plan, m); err != nil {
		return err
	}
	if why := m.short(); why != nil {
		s.noteInPlace(why)
	}
	if err := s.enter(ctx, phaseDelete); err != nil {
		return err
	}
	hadData := !exists(emptyMark(s.layout))
	if err := s.markDeleted(s.layout); err != nil {
		return err
	}
	if err := (service{&s.cfg, s.places[0].Dir}).stop(); err != nil {
		if hadData {
			return also(err, s.unmarkDeleted())
		}
		return err
	}
	return s.places.erase()
}

// erase deletes the server's entries. The gates are shut first, so that no server starts on a part of the data.
func (ps places) erase() error {
	for _, p := range ps {
		if err := p.shutGates(dirNew); err != nil {
			return err
		}
	}
	if err := ps[0].stopped(); err != nil {
		return err
	}
	for _, p := range ps {
		if err := removeEntries(p.work(dirNew), func(string) bool { return true }); err != nil {
			return err
		}
	}
	for _, p := range ps {
		goes := func(name string) bool {
			return p.moves(name) && name != mysql.EmptyMark && !slices.Contains(gates, name)
		}
		if err := removeEntries(p.Dir, goes); err != nil {
			return err
		}
	}
	return nil
}

// discardRemains is discard after a swap that has replaced only what a deletion had left.
func (ps places) discardRemains() (err error) {
	for _, p := range ps {
		err = errors.Join(err, os.RemoveAll(p.work(dirOld)))
	}
	return errors.Join(err, ps.discard())
}

// removeEntries deletes the chosen entries of dir. It only empties the directory mysql, whose owner gets the copy.
func removeEntries(dir string, chosen func(name string) bool) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case !chosen(e.Name()):
		case e.IsDir() && e.Name() == "mysql":
			err = errors.Join(err, removeEntries(path, func(string) bool { return true }))
		default:
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return errors.Join(err, syncDirs(dir))
}
