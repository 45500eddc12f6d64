package api

// ReplayHold makes a proxy hold the new writes of all accounts while any proxy replays transactions. The zero value holds nothing.
// A hold that has ended never returns, so a replay that finds the same ID before and after its statements has run within the hold.
type ReplayHold struct {
	ID string `json:"id"`
	// LeftMS counts from the message's arrival. A later grant may end the hold sooner.
	LeftMS int64 `json:"leftMs"`
	// CoversMS is how long ago a transaction may have been lost, if its replay is to force former times and ids. Others may have
	// written since an earlier loss. It is 0 if some proxy may not be holding.
	CoversMS int64 `json:"coversMs,omitempty"`
}
