package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Preview proves that the archive reaches the target, and that the full backup fits into dir. It returns what Restore would
// report, and the backup's size in bytes. Preview fetches only the segments at the target, and leaves dir empty.
func (r Request) Preview(ctx context.Context, dir string) (_ Report, size int64, err error) {
	s, err := newStage(dir)
	if err != nil {
		return Report{}, 0, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	ctx = r.supervise(ctx, s)
	defer func() { err = r.supervisor.finish(err) }()
	r.result = dir
	p, err := r.plan(ctx)
	if err == nil {
		p, err = p.asForecast(ctx)
	}
	if err != nil {
		return Report{}, 0, err
	}
	if err := p.base.Present(ctx, r.Archive); err != nil {
		return Report{}, 0, err
	}
	settings, err := r.settingsOf(p.base)
	if err != nil {
		return Report{}, 0, err
	}
	if lacks := p.base.Volatile(); lacks != "" { // a restore finds these tables in the backup's files
		settings.warn("%s", lacks)
	}
	w, proof, err := p.collect(ctx, s.path(relayLog))
	if err != nil {
		return Report{}, 0, err
	}
	return p.report(w, proof, settings), p.base.Size, r.supervisor.needs(p.base.Size)
}

// asForecast returns the plan for a walk that skips segments. Such a walk cannot find an object missing, so a listing must.
func (p plan) asForecast(ctx context.Context) (plan, error) {
	end := p.line.Tip()
	if at := p.target.Time; !at.IsZero() {
		// A backup that began after the target has about all that the target needs. The next one leaves room for a lagging replica.
		later := slices.DeleteFunc(slices.Clone(p.catalog.Backups), func(m full.Manifest) bool {
			return !m.Started.After(at) || !p.line.Passes(m.Set(), m.Ended)
		})
		if len(later) > 1 {
			end = later[0].Set().Union(later[1].Set())
		}
	}
	c, err := p.catalog.Confirm(ctx, p.base.Set(), end, backup.Reading{}, p.target.AsOf)
	if err != nil {
		return p, err
	}
	if err := c.DropAbsent(ctx); err != nil {
		return p, err
	}
	if c.Tree != p.catalog.Tree {
		avoided := p.avoided
		p, err = newPlan(c, p.target)
		p.avoided = avoided
	}
	p.forecast = true
	return p, err
}

// Reaches returns nil if the manifests lead from a full backup to a position. nil is the end of the surviving branch.
// Errors include ErrNoBackup and ErrNotReached.
func Reaches(ctx context.Context, a backup.Archive, pos mysql.GTIDPos) error {
	if pos == nil {
		return ReachesSet(ctx, a, nil)
	}
	return ReachesSet(ctx, a, new(pos.Set()))
}

// ReachesSet is Reaches on either flavour.
func ReachesSet(ctx context.Context, a backup.Archive, pos *gtid.Set) error {
	c, err := full.Skim(ctx, a, time.Time{})
	if err != nil {
		return err
	}
	if pos == nil {
		line, _, _ := c.Survivor() // with several branches, the line is still certain up to the mark
		end := line.Archived()
		if end.Empty() {
			return nil
		}
		if base, ok := c.BaseOf(line, time.Time{}); ok {
			end = end.Union(base.Set())
		}
		pos = &end
	}
	base, err := reaches(c, *pos)
	if err != nil {
		return err
	}
	confirmed, err := c.Confirm(ctx, base.Set(), *pos, backup.Reading{}, time.Time{})
	if err == nil && confirmed.Tree != c.Tree {
		_, err = reaches(confirmed, *pos)
	}
	return err
}

func reaches(c full.Catalog, pos gtid.Set) (base full.Manifest, err error) {
	line := c.PathTo(pos)
	base, ok := c.BaseOf(line, time.Time{})
	if !ok {
		return base, fmt.Errorf("%w %q", ErrNoBackup, pos)
	}
	if reached := line.Reach(base.Set()).Position; !reached.Covers(pos) {
		return base, fmt.Errorf("%w %q: the binary logs after the backup %s have a gap after %q", ErrNotReached, pos, base.ID, reached)
	}
	return base, nil
}
