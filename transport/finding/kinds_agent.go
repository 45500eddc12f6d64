package finding

// Kinds that an agent finds about its server's role and replication.
var (
	RoleWrong          = critical("role-wrong", "Fix the quoted error. The agent tries again by itself.")
	SourceRemoved      = warning("source-removed", "Tell whoever set the source, and load its rows through a proxy instead. The finding clears after an hour, or when the agent restarts.")
	ApplierStopped     = warning("applier-stopped", "When it may go on, run START REPLICA SQL_THREAD there.")
	ReplicaUnfit       = critical("replica-unfit", "Correct the replica's source, or rebuild the server.")
	ErrantTransactions = warning("errant-transactions", "Keep the binary logs, apply what you need of them on the primary, and rebuild the server.")
	DataRewound        = critical("data-rewound", "Fail over if it is the primary, then rebuild it. Set sync_binlog and innodb_flush_log_at_trx_commit to 1.")
	CommitsWait        = critical("commits-wait", "Bring back a replica and its agent.")
	SemiSyncOff        = critical("semi-sync-off", "Restore the semi-sync settings of `zeroagent init --print-settings`.")
	StrangersUnchecked = critical("strangers-unchecked", "Run the SQL of `zeroagent init --print-sql` again.")
	ReceivedUnreadable = critical("received-unreadable", "Look at SHOW SLAVE STATUS there. The server must be a supported MariaDB.")
	GTIDsUnreadable    = critical("gtids-unreadable", "Look at the GTID variables of that server and the primary. Both must be a supported MariaDB.")
	TablesDamaged      = warning("tables-damaged", "Check the server's disk and error log. Switch a primary over, and rebuild the server with a clone. If all servers have the damage, restore or drop the tables.")
	EventsDisabled     = warning("events-disabled", "Set up --manage-events, or enable or disable each event with ALTER EVENT.")
)

// Kinds that an agent finds about its server's process and its host.
var (
	ServerHangs        = critical("server-hangs", "Restart the server, or fail over if it is the primary. auto_failover does that after hung_after.")
	ServerUnsupported  = critical("server-unsupported", "For a MySQL server, correct the host group's flavor. Otherwise upgrade to MariaDB 10.6 or newer, or take the server out of the group.")
	ServerUnkillable   = critical("server-unkillable", "Give the agent --socket and the right to signal the server.")
	ReplicationOptions = warning("replication-options", "End the replica's lag or delay, or make it a read replica. Otherwise fix the error in its agent's log.")
	SocketActivation   = critical("socket-activation", "Run systemctl disable --now for the named socket units. The server keeps running.")
	CommitsStalled     = critical("commits-stalled", "End the named lock, or free or repair the disk. Otherwise fail over.")
	StartUnsafe        = warning("start-unsafe", "Put the named settings into my.cnf. The finding clears at the server's next start.")
	OptionFilesUnsafe  = warning("option-files-unsafe", "Correct the named settings in my.cnf before the server's next start.")
	AdminLoginRefused  = warning("admin-login-refused", "Give this agent the administrator's password with dba-password-ref in its zeroagent.yaml, and restart it.")
	ReadOnlyBypassed   = warning("read-only-bypassed", "Revoke those privileges, or list the accounts in --admin-users.")
	AgentLoginRefused  = critical("agent-login-refused", "Give the agent's account and its password file the same password.")
	HostsBlockable     = warning("hosts-blockable", "Set max_connect_errors to 4294967295, in my.cnf and with SET GLOBAL.")
	GuardDown          = critical("guard-down", "Wait a few seconds for the next guard, then fix the quoted error.")
	LeaseUnusable      = critical("lease-unusable", "Check the keepers' --lease and the programs' versions.")
	RedoUnwritable     = warning("redo-unwritable", "Free space in the agent's --data directory. Restart the agent only after the finding has cleared.")
)
