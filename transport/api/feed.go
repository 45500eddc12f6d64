package api

// FeedGrant tells a proxy when a transaction may go to a reader of the binary log (R41).
type FeedGrant struct {
	// Servers are those of which one must have the transaction: the semi-sync replicas. While no commit waits for a
	// replica, no failover is lossless, and the list has only the primary.
	Servers []Datasource `json:"servers,omitempty"`
	// WhileHeld means that Servers count although writes are held, because the open switch keeps the primary.
	WhileHeld bool `json:"whileHeld,omitempty"`
}
