package finding

// Kinds about the comparison of rows. The subject of the first five is a server's address, and otherwise a host group's name.
var (
	RowsUncompared = warning("rows-uncompared", "Wait for the comparison, which starts by itself when the server replicates and the group's automatic failover is not paused. "+
		"`zeroctl group verify` also starts it.")
	CrashUncompared = note("crash-uncompared", "Wait for the comparison, which starts by itself when the server has caught up and the group's automatic failover is not paused.")
	ReplicaDrifted  = warning("replica-drifted", "Look at the rows that differ, and save those that you need. Then rebuild the replica with a clone.")
	PrimaryDrifted  = critical("primary-drifted", "The replicas may have rows that the primary lacks, so rebuild none of them yet. "+
		"Correct the rows or switch over, and compare again.")
	PrimaryOutvoted = warning("primary-outvoted", "Look at the rows on both sides. If the primary is right, rebuild the replicas from it. "+
		"Otherwise switch over with --accept-differences, and rebuild it.")
	DataDisputed = warning("data-disputed", "Look at the rows on each side, and decide which is right. Rebuild the other servers from that side.")
	NoFitReplica = critical("no-fit-replica", "Save the rows that only the replicas have, if you need any. Then rebuild the replicas from the primary, one at a time.")

	VerifyFailed     = warning("verify-failed", "Fix the cause, and compare again. The schedule tries again within an hour.")
	VerifyOverdue    = warning("verify-overdue", "Run a comparison, and fix what stops it or what it leaves out.")
	VerifyIncomplete = note("verify-incomplete", "A difference there would go unnoticed. Remove the reason, and compare again.")

	NontransactionalTables = note("nontransactional-tables", "Convert them with ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC.")
)
