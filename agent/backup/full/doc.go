// Package full takes, schedules, audits, reads and expires the full backups of a host group.
//
//	GROUP/parts/ID/NUMBER   mariadb-backup's stream, compressed with zstd, encrypted with age if the manifest has recipients, and cut into parts
//	GROUP/full/ID.json      the manifest, written after the parts were read back
//	GROUP/unfinished/ID     an empty object that exists while a backup is written or removed
//	GROUP/claims/SERVER     an empty object that an agent renews during its backup
//
// The agents share the schedule through the storage, so backups continue while the keepers are unreachable.
package full
