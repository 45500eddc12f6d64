package finding

// Kinds that the keepers find about a server or its agent. The subject is the server's address.
var (
	AgentMissing      = critical("agent-missing", "Start zeroagent on that host. Its --mysql must equal the address in the configuration.")
	AgentSilent       = critical("agent-silent", "Start the agent, or its host. If it runs, its log says why it reaches no keeper, or who refuses whom.")
	AgentAlarm        = critical("agent-alarm", "Fix what the text names. The agent's log has the details.")
	AgentOutdated     = warning("agent-outdated", "Upgrade zeroagent on that host.")
	AgentNotListening = warning("agent-not-listening", "Give the agent --listen, and a join file or both tokens.")
	StampImplausible  = critical("stamp-implausible", "Stop the agent, run `zeroagent reset`, and start it.")
	ServerDown        = critical("server-down", "Read the agent's log. Start the server.")
	PrimaryReadOnly   = critical("primary-read-only", "Read the agent's log, and check its connection to the keepers.")
	ReplicaWritable   = critical("replica-writable", "Read the agent's log. Stop any tool that changes read_only.")
	ReplicaLag        = warning("replica-lag", "Look in SHOW PROCESSLIST there for a lock or a long transaction. If the replica is just slow, give it more apply threads.")
	ReplicaDelayed    = warning("replica-delayed", "Run STOP SLAVE; CHANGE MASTER TO MASTER_DELAY=0; START SLAVE there. To keep the delay, make it a read replica.")
	ReplicationBroken = critical("replication-broken", "Fix the named error, whose full text `zeroctl agent log SERVER` shows. The agent starts replication again by itself.")
	ReplicaUnrecorded = warning("replica-unrecorded", "Wait while the replica joins or leaves the semi-sync set. If that lasts, fix its other findings.")
	ReplicaRemoved    = warning("replica-removed", "Keep the removed server's agent running. If its host is lost, use `zeroctl group drop-replica`.")
	ReplicaDiffers    = warning("replica-differs", "Correct the differences that `zeroctl group show` lists, also in my.cnf.")
	XAUnreplicated    = warning("xa-unreplicated", "Compare XA RECOVER with a replica. On the primary, run SET sql_log_bin=0 and XA ROLLBACK for each that only it has. Then run `zeroctl group verify`, because they may have held committed rows.")
	ProbeRefused      = critical("probe-refused", "Check DNS, the firewall, the probe account and its password file.")
	SourceRefused     = critical("source-refused", "Check DNS, the firewall, the replication account and its password file.")
)
