package finding

// Kinds that zeroctl finds when it asks each keeper. The subject is a keeper's name or address, or "cluster".
var (
	NoLeader          = critical("no-leader", "Bring back a majority of the keepers. Recover them only if the majority is lost for good.")
	KeeperUnreachable = warning("keeper-unreachable", "Start the keeper, or fix the network. Replace a keeper that is lost for good.")
	KeeperNotReady    = warning("keeper-not-ready", "Read /readyz?verbose on the keeper's --http port.")
	KeeperDiskLow     = critical("keeper-disk-low", "Free space on the volume of its data directory. When no keeper has room, changes are refused.")
	KeeperNoMember    = warning("keeper-no-member", "Start that keeper, or correct --keepers.")
	KeepersDiffer     = critical("keepers-differ", "Copy each data directory, and stop the keeper whose log reports the mismatch.")
	KeepersSplit      = critical("keepers-split", "Keep one of the two groups, and run `zerokeeper reset` for the other's keepers.")
	KeeperProblem     = warning("keeper-problem", "Follow the text. Upgraded keepers give each problem its own kind and remedy.")
	StatusUnknown     = warning("status-unknown", "Ask the leader: check --keepers, --consistency, the network and the keepers' services.")
)
