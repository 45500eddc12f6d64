package api

import (
	"cmp"
	"time"
)

// Orders from the leader to a proxy.
const (
	ProxyVoteFetch                = "ProxyVoteFetch"
	StopWritingProxyDatasource    = "StopWritingProxyDatasource"
	SwitchProxyDatasource         = "SwitchProxyDatasource"
	RecoverWritingProxyDatasource = "RecoverWritingProxyDatasource"
	RollbackProxyDatasource       = "RollbackProxyDatasource"
	LetWritesThrough              = "LetWritesThrough"
	LockHoldersFetch              = "LockHoldersFetch" // read-only
)

// ProxyVoteFetchRequest asks a proxy for its vote.
type ProxyVoteFetchRequest struct {
	HostGroup string `json:"hostGroup"`
	ToIndex   int    `json:"toIndex"`
	// ProbeNow makes the proxy run the probes that its vote lacks at once. The keepers set it only while the primary's
	// agent reports the server dead. A proxy that does not know the field votes by its timed probes.
	ProbeNow bool `json:"probeNow,omitempty"`
}

// ProxyVote answers ProxyVoteFetch with the vote and its evidence.
type ProxyVote struct {
	Vote            bool       `json:"vote"`
	HostGroup       string     `json:"hostGroup"`
	FromIndex       int        `json:"fromIndex"`
	ToIndex         int        `json:"toIndex"`
	LastSuccess     *time.Time `json:"lastSuccess,omitempty"` // of a probe of the primary
	Failures        int        `json:"failures"`              // probes failed in a row
	Error           string     `json:"error,omitempty"`       // of the last probe
	TargetReachable bool       `json:"targetReachable"`       // the proxy can log in to the candidate
	TargetError     string     `json:"targetError,omitempty"` // why that login fails
}

// SwitchProxyDatasourceRequest points a held proxy at the new primary.
type SwitchProxyDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	ToIndex   int        `json:"toIndex"`
	Primary   Datasource `json:"primary,omitzero"`
}

// RollbackProxyDatasourceRequest points a held proxy back at the previous index.
type RollbackProxyDatasourceRequest struct {
	HostGroup string `json:"hostGroup"`
}

// StopWritingProxyDatasourceRequest holds new writes and transactions. It is
// answered when nothing is in flight.
type StopWritingProxyDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Index     int        `json:"index"`
	Primary   Datasource `json:"primary,omitzero"`
	// Sever closes the connections to the primary without waiting, in a failover. Statements in flight are
	// answered with an unknown outcome.
	Sever bool `json:"sever,omitempty"`
	// HoldReads is as in [Grant].
	HoldReads bool `json:"holdReads,omitempty"`
	// Candidate is the address of a planned switch's candidate. Held sessions connect there ahead, and send no statement.
	Candidate string `json:"candidate,omitempty"`
	// Try numbers the drain. After an order without one, the proxy lets nothing through under this stamp.
	Try DrainTry `json:"try,omitzero"`
	// PatienceMS makes the proxy answer DrainStalled once work in flight has waited this long for its client. 0: never.
	PatienceMS int64 `json:"patienceMs,omitempty"`
	// CloseLockHolders closes the holders of GET_LOCK that outlast the drain, instead of failing.
	CloseLockHolders bool `json:"closeLockHolders,omitempty"`
}

// DrainTry extends the stamp of the step stopping: the leader's term, and how often that leader has let writes through (R35).
type DrainTry struct {
	Term   uint64 `json:"term"`
	Number int    `json:"number"`
}

// Compare is -1, 0 or 1: term first, then number.
func (t DrainTry) Compare(u DrainTry) int {
	return cmp.Or(cmp.Compare(t.Term, u.Term), cmp.Compare(t.Number, u.Number))
}

// What LetWritesThrough lets through. Each value includes the ones before it.
const (
	LetSingles    = "singles"   // statements that leave no transaction or lock behind
	LetNewcomers  = "newcomers" // transactions of the sessions that have not stalled the drain
	LetEverything = "everything"
)

// LetWritesThroughRequest lets held writes go to the old primary, until the next StopWritingProxyDatasource. The answer comes
// when the work that was in flight has ended. After ForMS it is DrainStalled.
type LetWritesThroughRequest struct {
	HostGroup        string     `json:"hostGroup"`
	Index            int        `json:"index"`
	Primary          Datasource `json:"primary,omitzero"`
	Try              DrainTry   `json:"try"`
	Let              string     `json:"let"`
	ForMS            int64      `json:"forMs"`
	CloseLockHolders bool       `json:"closeLockHolders,omitempty"` // as in StopWritingProxyDatasourceRequest
}

// LockHoldersFetchRequest asks a proxy for its sessions that hold a lock of GET_LOCK.
type LockHoldersFetchRequest struct {
	HostGroup string `json:"hostGroup"`
}

// LockHoldersAnswer lists the oldest holders.
type LockHoldersAnswer struct {
	Holders []InFlight `json:"holders"`
	// Unmovable counts the sessions that a switch would close, by the reason.
	Unmovable map[string]int `json:"unmovable,omitempty"`
	// Unexamined counts the other sessions that have run routines or dynamic SQL. Only a switch asks the server about those.
	Unexamined int `json:"unexamined,omitempty"`
}

// RecoverWritingProxyDatasourceRequest releases the held writes.
type RecoverWritingProxyDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Index     int        `json:"index"`
	Primary   Datasource `json:"primary,omitzero"`
	// Era is as in [Confirmed]. The released writes commit before the next grant names it.
	Era string `json:"era,omitempty"`
	// Lossless is as in [Confirmed].
	Lossless string `json:"lossless,omitempty"`
	// OthersReplay is as in [Grant].
	OthersReplay bool `json:"othersReplay,omitempty"`
	// ReplayHold is as in [Grant], but an order ends no hold.
	ReplayHold ReplayHold `json:"replayHold,omitzero"`

	Site SiteRole `json:"site,omitzero"` // as in [Grant]
}
