package statefile

// The table. Released agents read these files after a downgrade, so a name or an encoding never changes.
// A new row needs a case in TestEveryFile of package agent, and `go test ./agent/internal/statefile -update` for the manual.

// The server's role.
var (
	// Role comes first, so that an interrupted reset is safe: without it, the agent assumes unknown promises and marks.
	Role = declare(Row{
		Name: "agent.json", Content: "the host group, the server's role and the highest fencing token",
		Storage: Synced, Failure: FailsOperation, ClearedBy: []Event{Reset},
		Damage: Refuse, Consequence: "The agent does not start.",
	})
	Lease = declare(Row{
		Name: "lease.json", Content: "the primary's lease, for the agent's next process",
		Storage: Unsynced, Failure: Repeated, ClearedBy: []Event{Reset, Reboot},
		Damage: Discard, Consequence: "The primary is read-only until it gets a new lease.",
	})
	Promise = declare(Row{
		Name: "promise.json", Content: "a replica's failsafe promise",
		Storage: Synced, Failure: FailsOperation, ClearedBy: []Event{Reset},
		Damage: Refuse, Consequence: "The agent does not start.",
	})
	Received = declare(Row{
		Name: "received.json", Content: "the highest position that the replica has received",
		Storage: InPlace, Failure: OwnerRepeats, ClearedBy: []Event{Reset},
		Damage: AssumeWorst, Consequence: "On a replica, it counts as a power cut until the replica has all that the primary had.",
	})
)

// Writes that clients were told are safe. No clone clears these, because new data does not bring such a write back (R27).
var (
	Host = declare(Row{
		Name: "host.json", Content: "the host's boot id, and whether the relay log was synced",
		Storage: Synced, Failure: OwnerRepeats,
		Damage: AssumeWorst, Consequence: "It counts as a power cut.",
	})
	Ignoring = declare(Row{
		Name: "ignoring.json", Content: "why a MySQL replica acknowledged transactions and dropped them",
		Storage: Synced, Failure: Repeated,
		Damage: AssumeWorst, Consequence: "The replica counts as having dropped some, until it receives again.",
	})
	Released = declare(Row{
		Name: "released.json", Content: "commits that the primary confirmed without an acknowledgement",
		Storage: Unsynced, Failure: Repeated,
		Damage: AssumeWorst, Consequence: "Unless the primary has restarted, a lossless failover needs all its commits so far.",
	})
)

// The server's data.
var (
	// Crash outlasts a rewind, whose backup may have been taken from this server after the crash.
	Crash = declare(Row{
		Name: "crash.json", Content: "the time of MariaDB's last crash",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Clone},
		Damage: AssumeWorst, Consequence: "It counts as a crash before the server's last start.",
	})
	// Redo cannot assume the worst: any power cut may tear it, and a sound primary would then stay read-only.
	Redo = declare(Row{
		Name: "redo.json", Content: "the primary's place in its redo log and its binary log",
		Storage: Unsynced, Failure: Repeated, ClearedBy: []Event{Clone, Rewind},
		Damage: Discard, Consequence: "Older data files beside a current binary log go unnoticed at this start.",
	})
	Claimed = declare(Row{
		Name: "claimed.json", Content: "GTIDs that a MySQL replica had before its primary",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Clone, Rewind},
		Damage: Refuse, Consequence: "The agent does not start.",
	})
	Waiting = declare(Row{
		Name: "waiting.json", Content: "since when a MySQL primary's commits have waited for a replica",
		Storage: Synced, Failure: OwnerRepeats, ClearedBy: []Event{Clone, Rewind},
		Damage: Discard, Consequence: "The commits so far are not cut from the binary log after a crash.",
	})
	Cut = declare(Row{
		Name: "cut.json", Content: "the transactions that were last cut from MySQL's binary log, and whether InnoDB rolled them back",
		Storage: Synced, Failure: FailsOperation, ClearedBy: []Event{Clone, Rewind},
		Damage: Discard, Consequence: "The cut gets no further event. If it has left the server errant, `auto_clone` waits for a person.",
	})
	KeptRelayLog = declare(Row{
		Name: "kept-relay-log.json", Content: "where a MariaDB replica's old relay log is, while its backlog is fetched again",
		Storage: Synced, Failure: FailsOperation, ClearedBy: []Event{Clone, Rewind},
		Damage: Discard, Consequence: "Until the backlog is back, a lossless failover needs another replica that has it.",
	})
	Filters = declare(Row{
		Name: "filters.json", Content: "the replication filters that the replica has had",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Clone, Rewind, Rebuilt},
		Damage: AssumeWorst, Consequence: "The replica counts as having had a filter.",
	})
	MemoryTables = declare(Row{
		Name: "memory-tables.json", Content: "the MEMORY tables whose rows the replica lacks, also after their conversion",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Clone, Rewind, Rebuilt},
		Damage: Discard, Consequence: "The MEMORY tables are copied again. Only a comparison finds what a converted table lacks.",
	})
	// Verdict outlasts a clone, because only the keepers may withdraw it.
	Verdict = declare(Row{
		Name: "verdict.json", Content: "whether the keepers found the replica errant, drifted or uncompared",
		Storage: Synced, Failure: Repeated,
		Damage: AssumeWorst, Consequence: "The replica counts as drifted until a keeper answers.",
	})
	PrimaryEvents = declare(Row{
		Name: "events.json", Content: "the scheduled events that run on the primary, and that a promotion enables here",
		Storage: Synced, Failure: Repeated,
		Damage: Ignore, Consequence: "The keepers send the list again.",
	})
)

// The settings of replication.
var (
	ReplicationTLS = declare(Row{
		Name: "replication-tls.json", Content: "the TLS settings with which the server last replicated",
		Storage: Synced, Failure: OwnerRepeats,
		Damage: Refuse, Consequence: "A server without a source does not fall back on replication without TLS.",
	})
	SourceNames = declare(Row{
		Name: "source-names.json", Content: "the host name of a source that was set by its address while DNS failed",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "That source counts as another server until DNS works.",
	})
	Running = declare(Row{
		Name: "running.json", Content: "whether the agent has left the applier and the event scheduler running, and whether a person has turned that scheduler off",
		Storage: Unsynced, Failure: Repeated,
		Damage: Discard, Consequence: "The agent starts an applier that a person has stopped, and a promotion starts the event scheduler.",
	})
	Lifted = declare(Row{
		Name: "lifted.json", Content: "a `MASTER_DELAY` or a parallel replication mode that the agent has yet to restore",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "The setting is not restored.",
	})
)

// What a standby has found out.
var (
	SourceLoss = declare(Row{
		Name: "source-loss.json", Content: "that a standby's source has lost transactions, and uses their GTIDs again",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Clone, Rewind},
		Damage: AssumeWorst, Consequence: "The standby does not follow its source before a new copy.",
	})
	// OwnAccounts outlasts a rewind, which keeps those accounts.
	OwnAccounts = declare(Row{
		Name: "own-accounts.json", Content: "at a standby, zero's accounts and the administrator's, with the hashes of their passwords",
		Storage: Synced, Failure: Repeated, ClearedBy: []Event{Reset, Clone},
		Damage: Discard, Consequence: "What the source has done to those accounts while the agent was down is not undone.",
	})
	ExtraWrites = declare(Row{Name: "extra-writes", Content: "the transactions that only this site had when the other was promoted; zero never deletes them"})
)

// Tasks that stop the server.
var (
	CloneJournal = declare(Row{
		Name: "clone.json", Content: "the last clone's progress, and where replaced data is kept",
		Storage: Synced, Failure: FailsOperation,
		Damage: Refuse, Consequence: "The agent does not start.",
	})
	RewindJournal = declare(Row{
		Name: "rewind.json", Content: "the progress of the last in-place PITR",
		Storage: Synced, Failure: FailsOperation,
		Damage: Refuse, Consequence: "The agent does not start.",
	})
	Restarting = declare(Row{
		Name: "restarting.json", Content: "the id of an ordered restart, until the server runs again",
		Storage: Synced, Failure: FailsOperation,
		Damage: Discard, Consequence: "The restart does not go on.",
	})
	StopRequest = declare(Row{
		Name: "stop-request.json", Content: "the request of a waiting `zeroagent hand-over`",
		Storage: SyncedPublic, Failure: FailsOperation, ClearedBy: []Event{Reboot},
		Damage: Ignore, Consequence: "That command gets no answer.",
	})
	StopVerdict = declare(Row{
		Name: "stop-verdict.json", Content: "the agent's answer to `zeroagent hand-over`",
		Storage: Unsynced, Failure: Repeated,
		Damage: Ignore, Consequence: "That command waits for the next answer.",
	})
	Stopping = declare(Row{
		Name: "stopping.json", Content: "the server process that `zeroagent prepare-stop` has fenced",
		Storage: SyncedPublic, Failure: FailsOperation,
		Damage: Ignore, Consequence: "The agent may make the server writable again.",
	})
)

// Settings is the memory of package tuner.
var Settings = declare(Row{
	Name: "settings.json", Content: "the group's server settings, and those with which the server last started",
	Storage: Synced, Failure: FailsOperation,
	Damage: Discard, Consequence: "The keepers send the settings again.",
})

// Backups.
var (
	Binlogs = declare(Row{
		Name: "binlogs.json", Content: "the last binary log job, and which logs are archived",
		Storage: Synced, Failure: Repeated,
		Damage: AssumeWorst, Consequence: "No binary log is purged before a new backup.",
	})
	FullBackup = declare(Row{
		Name: "full-backup.json", Content: "the last full backup's outcome",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "That outcome is not reported.",
	})
	FullBackupCopy = declare(Row{
		Name: "full-backup-copy.json", Content: "the directory of a MySQL backup's local copy",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "The copy stays until the next full backup.",
	})
	Passwords = declare(Row{
		Name: "passwords.json", Content: "the last rotation of zero's passwords, and in a container the passwords themselves",
		Storage: Synced, Failure: FailsOperation,
		Damage: Discard, Consequence: "The agent uses its password files until the keepers send the passwords again.",
	})
	Source = declare(Row{
		Name: "source.json", Content: "the addresses and the login of the group's source or second site",
		Storage: Synced, Failure: FailsOperation,
		Damage: Discard, Consequence: "A standby receives nothing until the keepers send it again.",
	})
	AdminLogin = declare(Row{
		Name: "admin-login.json", Content: "the administrator's login that a clone has brought",
		Storage: Synced, Failure: FailsOperation,
		Damage: Discard, Consequence: "The keepers send it again.",
	})
	BackupCluster = declare(Row{
		Name: "backup-cluster.json", Content: "the id of the cluster that owns the archive",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "Backups wait until a keeper tells the id.",
	})
	BackupPolicy = declare(Row{
		Name: "backup-policy.json", Content: "the group's backup policy, with its secrets",
		Storage: Synced, Failure: FailsOperation,
		Damage: Refuse, Consequence: "The agent follows no policy until the keepers send it again.",
	})
	BackupRetention = declare(Row{
		Name: "backup-retention.json", Content: "the last `--backup-retention` that was in force",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "A retention below one day must be confirmed again.",
	})
	BackupSettings = declare(Row{
		Name: "backup-settings.json", Content: "a digest of the server's settings, and when they changed",
		Storage: Synced, Failure: Repeated,
		Damage: Discard, Consequence: "An earlier change of the settings goes unnoticed.",
	})
)

// Entries that are no state files. Those without a variable are made by code that also works in other directories.
var (
	Errant       = declare(Row{Name: "errant", Content: "copies of binary logs with errant or cut transactions"})
	StartLog     = declare(Row{Name: "clone-start.log", Content: "the output of the last `--clone-start-command`"})
	StopLog      = declare(Row{Name: "clone-stop.log", Content: "the output of the last `--clone-stop-command`"})
	Crashes      = declare(Row{Name: "crashes", Content: "the exit status and the end of the error log of the server's last crashes"})
	ServerOutput = declare(Row{Name: "server-output.log", Content: "in a container, the server's last output"})
	Tunnel       = declare(Row{Name: "tunnel", Content: "the tunnel client's identity"})
	_            = declare(Row{Name: "trust", Content: "the agent's key and certificate, and what it knows about the fleet's members"})
	_            = declare(Row{Name: "trust.*", Content: "the mark of a fleet that requires mTLS, and identities that `zeroagent trust reset` has set aside"})
	_            = declare(Row{Name: "fleet-secrets", Content: "secrets that the keepers have sent"})
	_            = declare(Row{Name: "lock", Content: "the lock that keeps a second agent out"})
	_            = declare(Row{Name: "new-defaults", Content: "the mark of a directory that began with today's defaults of the settings"})
	_            = declare(Row{Name: "before-reset", Content: "what `zeroagent reset` has set aside"})
	_            = declare(Row{Name: "zero-drills-*", Content: "the data of a running restore test"})
	_            = declare(Row{Name: ".snapshot-*", Content: "a keepers' snapshot on its way to the repository"})
	_            = declare(Row{Name: ".probe.*", Content: "a test of whether the disk takes writes"})
	_            = declare(Row{Name: "lost+found", Content: "the file system's own directory, on a volume for the agent alone"})
)
