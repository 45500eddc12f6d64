package finding

// Kinds about clones and backups. The subject is a server's address, or a host group's name.
var (
	ServerEmpty    = warning("server-empty", "Clone the server, or wait for auto_clone.")
	PrimaryEmpty   = critical("primary-empty", "Fail over to a replica that has the data. The empty server can be cloned afterwards.")
	RebuildNeeded  = warning("rebuild-needed", "Rebuild the server from another one. That replaces its data.")
	RebuildRunning = warning("rebuild-running", "Wait for the clone.")
	RebuildDone    = note("rebuild-done", "If you miss a write, read the binary logs in errant/ below that agent's data directory.")
	CloneVolatile  = note("clone-volatile", "Convert those tables to InnoDB on the primary, before the next clone.")
	CloneLacksRows = note("clone-lacks-rows", "MEMORY tables need nothing once memory-rows-missing has cleared. Convert other tables to InnoDB on the primary, and clone this server again.")
	BackupFailed   = warning("backup-failed", "Fix the quoted error, and take a backup.")
	ExpiryFailed   = warning("expiry-failed", "Fix the quoted error before the backup repository fills up. The agent repeats the expiry by itself.")
	ArchiveForeign = warning("archive-foreign", "Give this cluster another --backup-storage, or adopt the archive if it is this cluster's.")
)

// SiteSuspended is about a whole fleet that was restored from backups.
var SiteSuspended = warning("site-suspended", "In a rehearsal, do nothing. If the original site is gone for good, run `zeroctl backup adopt`.")

// Kinds about the backup storage. The subject is a server's address for ArchiveBehind, and otherwise a host group's name.
var (
	ArchiveBehind     = warning("archive-behind", "Repair the backup repository, or fix the quoted error, before the server purges those binary logs.")
	ArchiveGap        = warning("archive-gap", "The keepers start a full backup. If none runs, take one. Later moments can be restored from that one.")
	ArchiveUnreadable = warning("archive-unreadable", "Repair the backup repository, or the agent's access to it.")
	BackupOverdue     = warning("backup-overdue", "Take a full backup, and read in the agents' logs why the schedule takes none.")
	BackupMissing     = note("backup-missing", "Take a full backup.")
	BackupStopped     = warning("backup-stopped", "Give the primary's agent its backup settings again, and restart it.")
	BackupFiltered    = warning("backup-filtered", "Remove binlog_do_db and binlog_ignore_db, take a full backup of the primary, and rebuild the replicas.")
	BackupIncomplete  = warning("backup-incomplete", "Convert those tables to InnoDB or move them to another server, and take a full backup.")
	BackupVolatile    = note("backup-volatile", "Convert those tables to InnoDB if their rows matter, and take a full backup.")
)

// Kinds about encrypted backups. The subject is a server's address for ArchiveUnencrypted, and otherwise a host group's name.
var (
	ArchiveUnencrypted = warning("archive-unencrypted", "Give this agent the --backup-recipients of the others, and restart it.")
	ArchiveKeysDiffer  = warning("archive-keys-differ", "Give all agents of the group the same --backup-recipients, and restart them.")
)
