package finding

// Kinds about rewinds. The subject is a server's address for HistoryAbandoned, and otherwise a host group's name.
var (
	RewindOpen       = warning("rewind-open", "Wait for the in-place recovery, or remove what it waits for.")
	RewindHolds      = critical("rewind-holds-writes", "Wait for the in-place recovery, or remove what it waits for. Before its commit point you can abort it.")
	HistoryAbandoned = warning("history-abandoned", "Wait for the rebuild. If it waits, remove the cause, or run `zeroctl clone start ADDRESS --force`.")
)
