package api

// Confirmed is the position up to which clients got an OK for their commits in one host group. A proxy reports it in
// heartbeats, and as its answer to StopWritingProxyDatasource. A grant returns what all proxies have reported.
type Confirmed struct {
	// Era is the keepers' name for the history in which Position counts. A position of another era is ignored.
	Era      string `json:"era,omitempty"`
	Position string `json:"position,omitempty"` // MariaDB's last GTID of each domain, or a MySQL set
	// Partial means that the proxy may have confirmed a later commit, whose GTID the server did not tell.
	Partial bool `json:"partial,omitempty"`
	// Lossless, in a grant, names the stretch of history in which no acknowledged write can have been lost. Unlike Era it outlasts
	// switchovers and lossless failovers. It is empty if the keepers promise nothing.
	Lossless string `json:"lossless,omitempty"`
	// Alone, in a grant, means that the primary writes alone, and that a lossless failover needs all that it has now (R44).
	Alone bool `json:"alone,omitempty"`
}

// ConfirmedByGroup holds a proxy's positions by the names of the host groups.
type ConfirmedByGroup map[string]Confirmed
