package full

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	listInterval  = 10 * time.Second // between two lists of the full backups, and before the first reading of the archive
	auditInterval = time.Hour        // the longest pause between two such readings
	stallLimit    = 15 * time.Minute // without an answer from the storage; it ends an audit or an expiry
	auditTurns    = 12               // audits that together compare every file with the index
	unreadAfter   = time.Minute
	overdueAfter  = 10 * time.Minute // at the earliest, however short the schedule
)

const indexFailure = "cannot write the index of the binary logs, so reading the archive takes longer"

// auditor checks that the newest full backup is recent and has its parts, and that the binary logs after it have no gap.
// It also keeps the index of the binary logs. A reading costs requests, so the pause doubles while nothing changes.
type auditor struct {
	every   time.Duration // between scheduled backups
	indexed func(error)   // see backup.Reading

	mu    sync.Mutex
	audit audit
	again bool // Recheck was called
}

// audit is what the auditor knows. The zero value knows nothing.
type audit struct {
	listed  []store.Object
	next    time.Time
	pause   time.Duration
	newest  time.Time // the end of the newest usable backup, or the first reading that found none
	none    bool
	base    Manifest // the newest usable backup
	had     string   // the id of the last backup that was usable
	suspect bool     // the last reading found a gap
	gap     string
	began   time.Time // the last reading
	turn    uint32    // counts the readings
	failing time.Time
	failure error
}

// Audit returns what this agent knows of the storage, without the state of continuous mode. It waits for no I/O.
func (b *Backups) Audit() api.Archive {
	report := b.auditor.report(time.Now())
	report.Expiry = b.expiry.failure()
	return report
}

// Recheck has the storage audited soon, because a gap may have appeared.
func (b *Backups) Recheck() {
	b.auditor.mu.Lock()
	defer b.auditor.mu.Unlock()
	b.auditor.again = true
}

func (au *auditor) report(now time.Time) api.Archive {
	au.mu.Lock()
	defer au.mu.Unlock()
	known := au.audit
	report := api.Archive{Gap: known.gap, NoBackup: known.none, Volatile: known.base.Volatile(), Incomplete: known.base.Incomplete()}
	if known.gap != "" {
		report.GapAgeMS = now.Sub(known.began).Milliseconds()
	}
	if known.failure != nil && now.Sub(known.failing) >= unreadAfter {
		report.Unread = known.failure.Error()
	}
	if age := now.Sub(known.newest); au.every > 0 && !known.newest.IsZero() && age > max(2*au.every, overdueAfter) {
		report.OverdueMS = age.Milliseconds()
	}
	return report
}

// watch audits the storage while this server is the primary. A moment without a keeper changes nothing.
func (b *Backups) watch(ctx context.Context) {
	b.auditor.indexed = b.warnOnce(ctx, indexFailure)
	for confirmed := time.Now(); wait.Sleep(ctx, listInterval); {
		if a, primary, err := b.archive(); err == nil && primary {
			b.auditor.round(ctx, a, time.Now())
			confirmed = time.Now()
		} else if time.Since(confirmed) > unreadAfter {
			b.auditor.keep(audit{})
		}
	}
}

func (au *auditor) keep(known audit) {
	au.mu.Lock()
	defer au.mu.Unlock()
	au.audit = known
}

func (au *auditor) round(ctx context.Context, a backup.Archive, now time.Time) {
	au.mu.Lock()
	known, again := au.audit, au.again
	au.again = false
	au.mu.Unlock()
	ctx, cancel := progress.Watch(ctx, stallLimit)
	defer cancel()
	listed, err := a.Store.List(ctx, key(a, "full"))
	if changed := err == nil && !slices.EqualFunc(listed, known.listed, func(a, b store.Object) bool { return a.Key == b.Key }); changed || again {
		known.listed, known.next, known.pause = listed, now, 0
	}
	if err == nil && !now.Before(known.next) {
		err = known.read(ctx, a, now, au.indexed)
	}
	if known.failure == nil {
		known.failing = now
	}
	known.failure = err
	au.keep(known)
}

// catalog compares with the storage the files that a restore to the present needs, and those whose turn it is.
func (known *audit) catalog(ctx context.Context, a backup.Archive, indexed func(error)) (Catalog, error) {
	known.turn++
	how := backup.Reading{Indexed: indexed, Compare: func(log string) bool {
		hour := log[:min(len(log), len("20060102T15"))] // the files of one hour share a listing
		return crc32.ChecksumIEEE([]byte(hour))%auditTurns == known.turn%auditTurns
	}}
	c, err := Overview(ctx, a, how, time.Time{})
	if err != nil {
		return c, err
	}
	line, _, _ := c.Survivor() // with several branches, the line is still certain up to the mark
	if base, usable := c.BaseOf(line, time.Time{}); usable {
		return c.Confirm(ctx, base.Set(), line.Tip(), how, time.Time{})
	}
	return c, nil
}

// read judges the archive. A gap must show twice in a row, because another server may be about to fill it.
func (known *audit) read(ctx context.Context, a backup.Archive, now time.Time, indexed func(error)) error {
	c, err := known.catalog(ctx, a, indexed)
	if err != nil {
		return err
	}
	line, _, _ := c.Survivor() // with several branches, the line is still certain up to the mark
	base, usable := c.BaseOf(line, time.Time{})
	gap := ""
	switch {
	case usable:
		if gap, err = c.obstacle(ctx, line, base); err != nil {
			return err
		}
		known.newest, known.had = base.Ended, base.ID
	case known.had != "":
		gap = fmt.Sprintf("the backup %s is gone, damaged or on a lost branch, and no other is usable", known.had)
	case known.newest.IsZero():
		known.newest = now
	}
	known.base = base
	known.pause = wait.Backoff{Min: listInterval, Max: auditInterval}.After(known.pause)
	first := gap != "" && !known.suspect
	known.none, known.suspect, known.gap = !usable, gap != "", gap
	if first {
		known.gap, known.pause = "", 0
	}
	known.began, known.next = now, now.Add(known.pause)
	return nil
}

// obstacle says why a restore from base would not reach the end of the line, or returns "". It reads no data.
func (c Catalog) obstacle(ctx context.Context, line history.Path, base Manifest) (string, error) {
	if err := base.Present(ctx, c.Archive); Unusable(err) {
		return err.Error(), nil
	} else if err != nil {
		return "", err
	}
	for _, i := range slices.Backward(line.Incidents()) {
		if base.Lacks(i) {
			return fmt.Sprintf("the binary logs after the backup %s report lost events after %q", base.ID, i.Position()), nil
		}
	}
	end := line.End()
	if err := c.DropAbsent(ctx); err != nil {
		return "", err
	}
	if reached := line.Reach(base.Set()).Position; !reached.Covers(end) {
		return fmt.Sprintf("the binary logs after the backup %s have a gap after %q", base.ID, reached), nil
	}
	return "", nil
}

// Lacks reports whether an incident happened after the backup, so that no replay from this backup can pass it.
// On MySQL an incident has a GTID, which decides.
func (m Manifest) Lacks(i history.Incident) bool {
	return i.Position().Covers(m.Set()) && (m.MySQL() || !(m.ServerID == i.ServerID && m.Started.After(i.Archived)))
}
