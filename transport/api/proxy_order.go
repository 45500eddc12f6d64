package api

import "time"

// Orders from the leader to a proxy.
const (
	ProxyVoteFetch                = "ProxyVoteFetch"
	StopWritingProxyDatasource    = "StopWritingProxyDatasource"
	SwitchProxyDatasource         = "SwitchProxyDatasource"
	RecoverWritingProxyDatasource = "RecoverWritingProxyDatasource"
	RollbackProxyDatasource       = "RollbackProxyDatasource"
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
}

// RecoverWritingProxyDatasourceRequest releases the held writes.
type RecoverWritingProxyDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Index     int        `json:"index"`
	Primary   Datasource `json:"primary,omitzero"`
}
