package api

// Backlog says why a replica is behind. Its texts name tables and kinds of statements, but quote no statement.
type Backlog struct {
	Cause  string `json:"cause,omitempty"`  // a clause such as "its applier runs ALTER TABLE on shop.orders"; empty: not seen
	Remedy string `json:"remedy,omitempty"` // empty: the usual one for lag
	// ApplyMS is how long the applier would need without further writes, at its recent pace; 0: unknown.
	ApplyMS int64 `json:"applyMs,omitempty"`
	// WaitsForSpace means that the receiver or the applier waits for disk space.
	WaitsForSpace bool `json:"waitsForSpace,omitempty"`
}
