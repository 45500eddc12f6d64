package finding

// Kinds that explain many other findings, and so come first.
var (
	PrimaryDown       = critical("primary-down", "Bring the primary back, or fail over.")
	LeaderUnreachable = warning("leader-unreachable", "Open a route to the leader, or forward a port to each keeper and name them all in --keepers. Do not recover the keepers.")
)
