package site

import "github.com/zerokeeper/zero/transport/api"

// Orders from the leader to an agent.
const (
	SetSource     = api.SiteSetSource     // takes a SourceOrder; the agent stores it, and no address ends it
	InspectSource = api.SiteInspectSource // takes an InspectOrder, answers with an Inspection, and changes nothing
	SaveExtra     = api.SiteSaveExtra     // takes an ExtraOrder, and answers with Extra
)

// SourceOrder goes to every agent of a group, also at a main site.
type SourceOrder struct {
	HostGroup string `json:"hostGroup"`
	Source    Source `json:"source"`
}

// InspectOrder has a primary's agent log in to a source. An unreachable source is the error api.NotReady.
type InspectOrder struct {
	SourceOrder
	StillMS int64 `json:"stillMs,omitempty"` // how long to watch the position
}

// Inspection compares a source with the agent's server.
type Inspection struct {
	Version   string   `json:"version"`
	ServerIDs []string `json:"serverIds"` // the source's own first, then those in its GTIDs
	Position  string   `json:"position"`
	State     string   `json:"state"` // gtid_binlog_state on MariaDB, and otherwise Position
	ReadOnly  bool     `json:"readOnly,omitempty"`
	Still     bool     `json:"still,omitempty"`  // nothing was logged for StillMS, and nothing replicates into the source
	Bypass    []string `json:"bypass,omitempty"` // accounts that can write despite read_only
	Events    []string `json:"events,omitempty"` // that are enabled, as schema.name

	Refusals []string `json:"refusals,omitempty"` // why no copy could follow it, each with its remedy
	Warnings []string `json:"warnings,omitempty"`

	NeedsCopy string   `json:"needsCopy,omitempty"` // why the server cannot follow with its present data
	Extra     string   `json:"extra,omitempty"`     // the server's GTIDs that the source lacks
	Databases []string `json:"databases,omitempty"` // the server's databases with tables, which a copy replaces
}

// ExtraOrder has a frozen site's primary save the transactions that lie beyond Shared. It is repeated until Extra.Done.
type ExtraOrder struct {
	HostGroup string `json:"hostGroup"`
	Shared    string `json:"shared"` // the other site's GTID state when it was promoted
}

// Extra describes the saved transactions.
type Extra struct {
	Done  bool   `json:"done"`
	GTIDs string `json:"gtids,omitempty"` // for a person to read; empty: there are none
	File  string `json:"file,omitempty"`
}
