package finding

// Kinds about a host group. The subject is its name.
var (
	GroupFrozen        = critical("group-frozen", "Start the agents that the group waits for. If one is lost for good, thaw the group.")
	GroupDegraded      = critical("group-degraded", "Bring back a replica and its agent. Semi-sync resumes when the replica has caught up.")
	WritesWait         = critical("writes-wait", "Bring back a replica and its agent. `policy: available` writes without one, at the risk of a loss.")
	PrimaryCutOff      = critical("primary-cut-off", "Fix the network between the proxies and the primary, or fail over.")
	PrimaryRestarted   = critical("primary-restarted", "Wait until the keepers have asked the replicas.")
	PrimaryAwaited     = critical("primary-awaited", "Start the primary's host and its server. The primary then becomes writable by itself.")
	FailoverObstacle   = critical("failover-obstacle", "Remove the named cause. A dry run of the failover shows every check.")
	FailoverRefused    = critical("failover-refused", "Remove the named cause. The keepers try again at least every 30 s.")
	Stranger           = critical("stranger", "Set rpl_semi_sync_slave_enabled=0 there and in its my.cnf, and restart its IO thread. Or add it to the group with an agent.")
	StrangerWrites     = critical("stranger-writes", "Wait until a semi-sync replica has received those writes.")
	SwitchOpen         = warning("switch-open", "Wait, or read the switch's record. Never restart replication on a replica that is still applying.")
	FailoverUnreviewed = warning("failover-unreviewed", "Read the switch's record, fix the cause, and acknowledge the failover.")
	SwitchHookFailed   = warning("switch-hook-failed", "Read the switch's record, do the hook's work by hand, and acknowledge the switch.")
	Maintenance        = warning("maintenance", "End the maintenance when the work is done.")
	NoReplica          = note("no-replica", "Add a replica to the group's write list.")
	UserRefused        = critical("user-refused", "Create or unlock the account, or give it and the proxies the same password. Or remove the user.")
	ProxyLeaseless     = critical("proxy-leaseless", "Fix the network between those proxies and the keepers, or take them out of the load balancer.")
	UserLockedOut      = critical("user-locked-out", "Make the password readable on those proxies, or remove the user.")
	SecretUnreadable   = warning("secret-unreadable", "Make the file readable before those proxies restart. Until then they use the last value.")
)
