package finding

// Kinds about the rehearsal itself. The subject is a server's address, or the name of a keeper or proxy.
var (
	RehearsalUnknown = warning("rehearsal-unknown", "Wait a few seconds after a start. Otherwise fix the quoted error, or look for a disk that hangs.")
	RehearsalMissing = note("rehearsal-missing", "Upgrade the program.")
	AddressChanged   = critical("address-changed", "Run `zeroctl setup --address NEW` on that host, or give it its address back.")
	DNSFailing       = warning("dns-failing", "Repair DNS or /etc/hosts on that host. Until then, restart no daemon and move no server.")
)

// Kinds that an agent's rehearsal finds. The subject is a server's address.
var (
	AgentDisk            = critical("agent-disk", "Free space on the volume of the agent's --data, or make it writable again.")
	AgentSecret          = critical("agent-secret", "Put the secret back, readable for the agent.")
	AgentPrivileges      = critical("agent-privileges", "Grant that on this server, with sql_log_bin=0.")
	ServerConfUnwritable = critical("server-conf-unwritable", "Let the agent replace the file: its directory must be writable, and have room.")
	ServerDisk           = critical("server-disk", "Free space, or make the directory writable for the server. Remove binary logs only with PURGE BINARY LOGS.")
	SettingUnsafe        = critical("setting-unsafe", "Restore the settings of `zeroagent init --print-settings`.")
	SettingRisky         = warning("setting-risky", "Restore the settings of `zeroagent init --print-settings`.")
	ErrorsSkipped        = critical("errors-skipped", "Rebuild the server as a replica. If you have compared its tables and they are equal, restart it instead.")
	SecondSource         = critical("second-source", "Find the name with SHOW ALL SLAVES STATUS. Run STOP SLAVE 'name' and RESET SLAVE 'name' ALL.")
	ConnectionsFull      = critical("connections-full", "Close idle connections, or raise max_connections with `zeroctl group set`.")
	ServerIDTwice        = critical("server-id-twice", "Give each server a server_id of its own, in my.cnf and with SET GLOBAL.")
	DomainDiffers        = critical("domain-differs", "Set the primary's gtid_domain_id, in my.cnf and with SET GLOBAL.")
	SeriesUntested       = note("series-untested", "Try a switchover, a clone and a restore test before you rely on them.")
	SeriesDiffers        = warning("series-differs", "Finish the upgrade, so that all servers of the group run one major version.")
	BinlogsPurged        = critical("binlogs-purged", "Let the other server catch up, and keep binary logs longer on this one.")
	BinlogsExpire        = warning("binlogs-expire", "Raise binlog_expire_logs_seconds above the delay with `zeroctl group set`.")
	PeerUnreachable      = warning("peer-unreachable", "Check the firewall, the agent's --listen and --advertise, and that all daemons have the same CAs or tokens.")
	DonorUnreachable     = warning("donor-unreachable", "Check the firewall, the agent's --listen and --advertise, and that all agents are enrolled or have the same clone token.")
	CloneUnready         = warning("clone-unready", "Fix what the text names.")
	BackupUnready        = warning("backup-unready", "Run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC on the primary.")
	BackupAccount        = warning("backup-account", "Run the SQL of `zeroagent init --print-sql` again, with --backup-password-ref.")
)

// Kinds that a keeper's rehearsal finds. The subject is the name of the keeper, or of the hook.
var (
	KeeperDisk           = critical("keeper-disk", "Free space on the volume of the keeper's --data, or make it writable again.")
	HookBroken           = warning("hook-broken", "Repair the hook's program, secret or receiver, or take the hook out of --hooks.")
	VetoBroken           = critical("veto-broken", "Repair the hook's program, secret or receiver, or take the hook out of --hooks.")
	KeeperSettingsDiffer = warning("keeper-settings-differ", "Give every keeper the same --hooks and --lease, and restart those that had others.")
)
