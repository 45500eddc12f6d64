package finding

// Kinds that the keepers find by a group's flavour, or by comparing MySQL's GTID sets.
var (
	FlavorDiffers       = critical("flavor-differs", "Correct the host group's flavor, or take the server out of the group.")
	TooOldForMySQL      = critical("too-old-for-mysql", "Upgrade the program.")
	ServerUUIDTwice     = critical("server-uuid-twice", "Run `zeroctl repair uuid` for the named server, which restarts it.")
	TransactionsSkipped = critical("transactions-skipped", "Rebuild the server from a copy that has those transactions.")
	GTIDSetLong         = warning("gtid-set-long", "Fill the gaps of gtid_executed with empty transactions on the primary, and use fewer tags.")
)
