package finding

// Kinds about clones and backups. The subject is a server's address, or a host group's name.
var (
	RebuildNeeded  = warning("rebuild-needed", "Rebuild the server from another one. That replaces its data.")
	RebuildRunning = warning("rebuild-running", "Wait for the clone.")
	BackupFailed   = warning("backup-failed", "Fix the quoted error, and take a backup.")
	ArchiveForeign = warning("archive-foreign", "Give this cluster another --backup-storage, or adopt the archive if it is this cluster's.")
)
