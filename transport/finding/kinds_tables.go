package finding

// Kinds that a replica's agent finds about MEMORY tables, which a restart or a clone empties.
var (
	MemoryRowsMissing    = note("memory-rows-missing", "Wait a few seconds. If it lasts, fix the quoted reason, or convert the tables to InnoDB after a TRUNCATE.")
	ConvertedRowsMissing = critical("converted-rows-missing", "Rebuild the server.")
)
