package api

import "time"

// Requests about the past figures of host groups and their servers. Any keeper answers them.
const (
	TrendsRead = "TrendsRead" // read-only: TrendsRequest, TrendsAnswer
	// TrendsReplica carries one of the keepers' requests about a history file, such as HistoryPut, to a file of the trends.
	TrendsReplica = "TrendsReplica"
)

// TrendsKept is how long the keepers keep the figures.
const TrendsKept = 14 * 24 * time.Hour

// The figures of a host group.
const (
	TrendQueries = "queries" // statements a second, through all proxies
	TrendFailed  = "failed"  // those that ended with an error
	TrendHeld    = "held"    // writes that wait in the proxies
)

// The figures of a server.
const (
	TrendLag         = "lag"  // seconds
	TrendLoad        = "load" // the host's load average of a minute
	TrendConnections = "connections"
	TrendDisk        = "disk" // used percent of a volume
)

// TrendsRequest asks for the figures of a host group and its servers.
type TrendsRequest struct {
	HostGroup string    `json:"hostGroup"`
	Seconds   int64     `json:"seconds"`        // the period's length; more than TrendsKept counts as that
	Until     time.Time `json:"until,omitzero"` // its end; zero: now
}

// TrendsAnswer divides the period into equal steps.
type TrendsAnswer struct {
	Times  []int64 `json:"times"` // the start of each step, in Unix seconds
	StepS  int64   `json:"stepS"`
	Trends []Trend `json:"trends"` // only those with a value
	// Partial says why values may be missing.
	Partial string `json:"partial,omitempty"`
}

// Trend is one figure over time.
type Trend struct {
	Figure string     `json:"figure"`
	Server string     `json:"server,omitempty"` // its address, or the name of one that has left the group
	Volume string     `json:"volume,omitempty"`
	Values []*float64 `json:"values"` // the highest of each step; nil: unknown
}

// StatementCount is what a proxy's process has served for a host group since its start.
type StatementCount struct {
	Calls  uint64 `json:"calls,omitempty"`
	Errors uint64 `json:"errors,omitempty"`
}
