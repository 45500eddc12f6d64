package health

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// archiveLimit is the age above which a continuous archive is behind. It archives once a second.
const archiveLimit = time.Minute

// checkArchive reports the servers whose binary logs do not reach the storage, and the audit by the primary's agent.
func (r *Reporter) checkArchive(g *fsm.HostGroup, out *report) {
	for _, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if a := beat.Archive; beat.Answers() && a.AgeMS != nil && fromMS(*a.AgeMS) > archiveLimit {
			out.add(finding.ArchiveBehind.About(address, "%s: the archive of its binary logs is %s behind: %s",
				datasource(g, address), fromMS(*a.AgeMS).Round(time.Second), cmp.Or(a.Error, "the repository is slow, or hangs")))
		}
		if beat.Fresh() && beat.Archive.Expiry != "" {
			out.add(finding.ExpiryFailed.About(address, "%s: its agent cannot remove expired backups, so the repository grows: %s",
				datasource(g, address), beat.Archive.Expiry))
		}
	}
	r.checkDrills(g, out)
	beat := r.Presence.Agent(g.Primary())
	if !beat.Fresh() {
		return
	}
	audit, backup := beat.Archive, finding.Zeroctl("backup", "create", g.Name)
	if audit.Unread != "" {
		out.add(finding.ArchiveUnreadable.About(g.Name, "the backup repository of host group %s cannot be read: %s", g.Name, audit.Unread))
	}
	if audit.Gap != "" && precedesCopysBackup(g.Rewind, r.Env.Now().Add(-beat.Age-fromMS(audit.GapAgeMS))) {
		audit.NoBackup = false // a copy that does not advance has its own warning
		f := finding.ArchiveGap.About(g.Name, "host group %s has a new copy of its source, and the full backup of that copy is not confirmed yet", g.Name)
		out.add(noteUntil(f.Advise("Wait for that backup: a restore to the present needs it."), false))
	} else if audit.Gap != "" {
		out.add(finding.ArchiveGap.About(g.Name, "host group %s cannot be restored to the present: %s", g.Name, audit.Gap).With(backup))
	}
	if audit.Incomplete != "" {
		out.add(finding.BackupIncomplete.About(g.Name, "host group %s cannot be restored whole: %s", g.Name, audit.Incomplete))
	}
	if audit.Volatile != "" {
		out.add(finding.BackupVolatile.About(g.Name, "host group %s has tables whose rows a restore or a clone can lack: %s", g.Name, audit.Volatile))
	}
	switch {
	case audit.OverdueMS > 0:
		out.add(finding.BackupOverdue.About(g.Name, "host group %s has had no full backup for %s, which is over twice --backup-every",
			g.Name, fromMS(audit.OverdueMS).Round(time.Minute)).With(backup))
	case audit.NoBackup:
		out.add(finding.BackupMissing.About(g.Name, "host group %s has a backup repository without a usable full backup, so nothing can be restored", g.Name).
			With(backup))
	}
}

// precedesCopysBackup reports whether an audit may have missed the full backup with which a standby's copy ends.
func precedesCopysBackup(last fsm.Rewind, audited time.Time) bool {
	return last.Target.IsCopy() && last.Committed() && (last.IsOpen() || last.Error == "" && audited.UnixNano() < last.Since)
}

// archiveAge returns in milliseconds how far the group's archive is behind its primary, or nil. The best server counts.
func (r *Reporter) archiveAge(g *fsm.HostGroup) (best *int64) {
	for i, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		lag := lagOf(beat)
		if i == g.Writable {
			lag = new(int64(0))
		}
		if beat.Fresh() && beat.Archive.AgeMS != nil && lag != nil && (best == nil || *beat.Archive.AgeMS+*lag < *best) {
			best = new(*beat.Archive.AgeMS + *lag)
		}
	}
	return best
}

func fromMS(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
