// Package full takes, schedules, audits, reads and expires the full backups of a host group.
//
//	GROUP/parts/ID/NUMBER   the stream, compressed with zstd, encrypted with age if the manifest has recipients, and cut into parts
//	GROUP/full/ID.json      the manifest, written after the parts were read back
//	GROUP/unfinished/ID     an empty object that exists while a backup is written or removed
//	GROUP/claims/SERVER     an empty object that an agent renews during its backup
//	GROUP/skipped.json      the time of the scheduled backup that was cancelled last
//
// The stream is mariadb-backup's, or for MySQL a tar archive of the copy that CLONE LOCAL has made.
//
// The agents share the schedule through the storage, so backups continue while the keepers are unreachable.
//
// The primary's agent audits the archive, and reports a gap that shows twice. The keepers then start a backup, and repeat it
// after 15 minutes, an hour, and every 4 hours. A stalled storage can make a busy server overwrite its redo log before the
// backup's patience ends.
package full
