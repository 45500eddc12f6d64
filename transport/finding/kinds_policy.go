package finding

// Kinds about a host group's backup policy. The subject is a server's address, or a host group's name for BackupOutdated.
var (
	BackupPolicy   = warning("backup-policy", "Fix the quoted cause. The keepers then give the agent the policy.")
	BackupOutdated = note("backup-outdated", "The keepers start a full backup. If none runs, take one.")
	PurgeFailed    = warning("purge-failed", "Fix the quoted error before the binary logs fill the disk.")
	ArchiveExpiry  = warning("archive-expiry", "Raise binlog_expire_logs_seconds on all servers with `zeroctl group set`.")
	BinlogFormat   = warning("binlog-format", "Set binlog_format=ROW in my.cnf and with SET GLOBAL, and let the clients reconnect.")
)
