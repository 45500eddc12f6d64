package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The reasons why the storage cannot serve a target. See also history.ErrBranches and history.ErrIncident.
var (
	ErrNoBackup   = errors.New("no full backup precedes the target")
	ErrNotReached = errors.New("the archive does not reach the target")
)

// plan is what a restore will use: the full backup (base), and the transactions from there to the target (line).
type plan struct {
	catalog   full.Catalog
	target    Target
	line      history.Path
	surviving history.Path
	others    []string
	base      full.Manifest
	avoided   string // why a newer backup is not the base
	forecast  bool   // collect skips what the manifests describe, so its file is of no use
}

func newPlan(c full.Catalog, target Target) (p plan, err error) {
	p = plan{catalog: c, target: target}
	if len(c.Backups) == 0 {
		return p, noBackup(c)
	}
	p.surviving, p.others, err = c.Survivor()
	if err := target.fits(c.Backups[0].MySQL()); err != nil {
		return p, err
	}
	position, named := target.position()
	p.line = p.surviving
	switch {
	case !named && !target.next().Empty():
		return p, fmt.Errorf("the target before %s is not resolved", target.next())
	case !named && !target.through.Empty():
		return p, fmt.Errorf("the target %s is not resolved", target.through)
	case named:
		p.line = c.PathTo(position)
	case err != nil && !p.marked():
		return p, err
	}
	if target.Backup != "" {
		i := slices.IndexFunc(c.Backups, func(m full.Manifest) bool { return m.ID == target.Backup })
		if i < 0 {
			return p, fmt.Errorf("%w: host group %s has no backup %q", ErrNoBackup, c.Archive.Group, target.Backup)
		}
		c.Backups = c.Backups[i : i+1]
	}
	var found bool
	if p.base, found = c.BaseOf(p.line, target.Time); !found {
		first := c.Backups[0]
		for _, domain := range slices.Sorted(maps.Keys(first.Position())) {
			if _, named := target.GTID[domain]; !named && target.GTID != nil && target.Before.Seq == 0 {
				return p, fmt.Errorf("%w: the target does not name GTID domain %d, which backup %s has at %q: give the last GTID of every domain, "+
					"or use --before-gtid", ErrNoBackup, domain, first.ID, first.GTID)
			}
		}
		if lacks := first.Set().Minus(position); named && lacks.IsMySQL() && target.next().Union(target.through).Empty() {
			return p, fmt.Errorf("%w: the target lacks %q, which backup %s has: give a whole gtid_executed, or one GTID", ErrNoBackup, lacks, first.ID)
		}
		return p, fmt.Errorf("%w on its branch: backup %s has the position %q and serves times from %s; the archive ends at %q; "+
			"if the group was restored or reinstalled since, use --as-of",
			ErrNoBackup, first.ID, first.GTID, stamp(earliest(first)), p.surviving.Archived())
	}
	return p, nil
}

func noBackup(c full.Catalog) error {
	return fmt.Errorf("%w: %s has none for host group %s", ErrNoBackup, c.Archive.Store, c.Archive.Group)
}

// earliest returns the first whole second to which a backup can be restored. An earlier target may precede a transaction
// that the backup has.
func earliest(m full.Manifest) time.Time { return m.Ended.Add(time.Second - 1).Truncate(time.Second) }

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// marked reports whether a primary was confirmed after the target time.
func (p plan) marked() bool {
	return !p.target.Time.IsZero() && !p.catalog.Mark.Time.Before(p.target.Time)
}

// collect writes the transactions up to the target into a new file, and returns why they are complete.
func (p plan) collect(ctx context.Context, path string) (w history.Progress, proof string, err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return w, "", err
	}
	if p.forecast {
		w, err = history.Forecast(ctx, p.line, f, p.base.Set(), p.target.Time)
	} else {
		w, err = p.line.Copy(ctx, f, p.base.Set(), p.target.Time)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return w, "", err
	}
	for _, incident := range p.line.Incidents() {
		if p.crosses(incident, w.Position) {
			return w, "", incident.Err()
		}
	}
	proof, err = p.prove(w)
	return w, proof, err
}

// crosses reports whether an incident lies between the backup and the target. The replay ends at end.
func (p plan) crosses(i history.Incident, end gtid.Set) bool {
	if !p.base.Lacks(i) || !end.Covers(i.Position()) {
		return false
	}
	return !i.Position().Covers(end) || !p.target.byGTID() && (p.target.Time.IsZero() || i.Time.Before(p.target.Time))
}

func (p plan) prove(w history.Progress) (string, error) {
	position, named := p.target.position()
	switch mark := p.catalog.Mark; {
	case !p.target.next().Empty() && w.Position.Equal(position):
		return p.proofBefore(), nil
	case named:
		if w.Position.Equal(position) {
			return "the position equals the target", nil
		}
	case p.target.Time.IsZero():
		// A damaged object may hide the archive's end.
		if w.Position.Covers(p.line.End()) && (len(p.catalog.Damage) == 0 || !mark.Time.IsZero() && w.Position.Covers(p.line.Tip())) {
			return "the archive has no later transaction on this branch", nil
		}
	case !w.Next.Time.IsZero():
		next := "the next transaction"
		if !w.Seen.Equal(w.Position) {
			next += " with a credible timestamp"
		}
		return fmt.Sprintf("%s, %s, is of %s", next, w.Next.ID(), stamp(w.Next.Time)), nil
	case p.marked() && w.Seen.Covers(mark.Set()):
		return fmt.Sprintf("the primary %s had no later transaction at %s", mark.Server, stamp(mark.Time)), nil
	}
	return "", p.shortfall(w)
}

// shortfall returns the error for a walk that ended before the target. It says how far the archive goes, and why.
func (p plan) shortfall(w history.Progress) error {
	text := fmt.Sprintf("from backup %s it goes as far as %q", p.base.ID, w.Position)
	if latest := latest(p.catalog, w); !latest.IsZero() {
		text += " and " + stamp(latest)
	}
	if position, _ := p.target.position(); position.IsMySQL() && p.line.Reach(p.base.Set()).Position.Covers(position) && len(p.catalog.Damage) == 0 {
		text += "; the target leaves out the next transaction, and has later ones"
	} else if end := p.line.Archived(); !w.Position.Covers(end) {
		text += fmt.Sprintf("; after a gap it goes on to %q", end)
	} else if end := p.line.End(); !w.Position.Covers(end) {
		text += fmt.Sprintf("; the storage has lost the segments up to %q: --to-gtid %s restores what is left", end, w.Position)
	} else if end := p.surviving.Archived(); !w.Position.Covers(end) {
		text += fmt.Sprintf("; the surviving branch goes on to %q", end)
	}
	if copied, found := p.catalog.CopyAfter(p.base.Ended, w.Position); found {
		text += fmt.Sprintf("; a copy of the source replaced the group's data at %s, so a later target needs a later backup", stamp(copied.Time))
	}
	return errors.Join(fmt.Errorf("%w: %s", ErrNotReached, text), errors.Join(p.catalog.Damage...))
}

// latest returns the last time to which a walk can restore, or zero. That is the time of its last transaction, or of a
// later mark which shows that the primary wrote nothing more.
func latest(c full.Catalog, w history.Progress) time.Time {
	if c.Mark.Time.After(w.Time) && w.Position.Covers(c.Mark.Set()) {
		return c.Mark.Time.Truncate(time.Second)
	}
	return w.Time.Truncate(time.Second)
}

// warnings names what the result lacks although it has reached the target.
func (p plan) warnings(w history.Progress) []string {
	list := []string{}
	note := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	if doubt := p.doubt(); doubt != "" {
		list = append(list, doubt)
	}
	for _, err := range p.catalog.Damage {
		note("%v", err)
	}
	list = append(list, w.Doubts...)
	list = append(list, p.warningsCopied(w)...)
	if !p.target.next().Empty() {
		return append(list, p.warningsBefore()...)
	}
	if p.endsAbandoned() {
		return list
	}
	if p.target.byGTID() {
		if !p.surviving.Passes(w.Position, time.Now()) {
			note("the target is not on the branch that leads to %s", p.surviving.Tip())
		}
		tips, _ := p.surviving.Tip().IDs() // MySQL has no domains
		for _, tip := range tips {
			if _, named := p.target.GTID[tip.Domain]; !named {
				note("the target does not name GTID domain %d, so all its transactions are left out", tip.Domain)
			}
		}
		return list
	}
	list = append(list, p.warningsRewound(w)...)
	if w.Secondhand && !p.target.Time.IsZero() {
		note("the last transactions come from a replica's log, which lacks the times of the commits: they may have committed after the target")
	}
	if p.catalog.Mark.Follows && !p.target.Time.IsZero() && w.Next.Time.IsZero() {
		note("the archive is a standby's: its source may have had transactions before the target that had not arrived")
	}
	for _, tip := range p.others {
		note("the lost branch that ends at %s is left out", tip)
	}
	if mark := p.catalog.Mark; p.target.Time.IsZero() && !w.Position.Covers(mark.Set()) {
		note("the archive is behind: the primary %s was at %s at %s", mark.Server, mark.Set(), stamp(mark.Time))
	} else if p.target.Time.IsZero() && p.target.AsOf.IsZero() && mark.Time.IsZero() {
		note("the archive names no primary, so nothing tells whether the group had later transactions")
	}
	return list
}
