package site

// SourceOrder is the body of api.SiteSetSource. Every agent of a group stores it, also at a main site. No address ends it.
type SourceOrder struct {
	HostGroup string `json:"hostGroup"`
	Source    Source `json:"source"`
}

// InspectOrder is the body of api.SiteInspectSource, which changes nothing. A primary's agent logs in to a source, and answers
// with an Inspection. An unreachable source is the error api.NotReady.
type InspectOrder struct {
	SourceOrder
	StillMS int64 `json:"stillMs,omitempty"` // how long to watch the position
	// OnlyEvents asks for Events and Scheduler alone. An agent of release 0.5 inspects everything.
	OnlyEvents bool `json:"onlyEvents,omitempty"`
	// Settings asks for Settings, OwnSettings and the Obstacles among settings. OnlySettings asks for nothing else.
	Settings     bool `json:"settings,omitempty"`
	OnlySettings bool `json:"onlySettings,omitempty"`
	// Survey asks for all that a copy would meet.
	Survey *Survey `json:"survey,omitempty"`
	// Since is an earlier State. It asks for Housekeeping.
	Since string `json:"since,omitempty"`
	// Enable names scheduled events, and asks for Enable.
	Enable []string `json:"enable,omitempty"`
}

// Survey describes the planned copy.
type Survey struct {
	Dump          bool     `json:"dump,omitempty"`
	Proxies       []string `json:"proxies,omitempty"` // host:port
	ClientAddress bool     `json:"clientAddress,omitempty"`
}

// Inspection compares a source with the agent's server.
type Inspection struct {
	// Enable has the statements that enable the order's events at the source, and keep their definers.
	Enable []string `json:"enable,omitempty"`

	Version   string   `json:"version"`
	ServerIDs []string `json:"serverIds"` // the source's own first, then those in its GTIDs
	Position  string   `json:"position"`
	State     string   `json:"state"` // gtid_binlog_state on MariaDB, and otherwise Position
	ReadOnly  bool     `json:"readOnly,omitempty"`
	Still     bool     `json:"still,omitempty"`  // nothing was logged for StillMS, and nothing replicates into the source
	Bypass    []string `json:"bypass,omitempty"` // accounts that can write despite read_only
	Events    []string `json:"events,omitempty"` // that are enabled, as schema.name
	// Scheduler is an outside source's event_scheduler. It is empty if Events could not be read, and from an agent of release 0.5.
	Scheduler string `json:"scheduler,omitempty"`

	Refusals []string `json:"refusals,omitempty"` // why no copy could follow it, each with its remedy
	Warnings []string `json:"warnings,omitempty"`

	Obstacles   []string          `json:"obstacles,omitempty"`   // why no copy should begin, each with its remedy
	Settings    map[string]string `json:"settings,omitempty"`    // of the source, as fit.Carried returns them
	OwnSettings map[string]string `json:"ownSettings,omitempty"` // the same of the agent's server

	Has string `json:"has,omitempty"` // State, and what the source has applied without logging it
	// Housekeeping is the source's server_id or UUID, if all its own transactions after Since change only its provider's tables.
	Housekeeping string `json:"housekeeping,omitempty"`

	NeedsCopy string   `json:"needsCopy,omitempty"` // why the server cannot follow with its present data
	Extra     string   `json:"extra,omitempty"`     // the server's GTIDs that the source lacks
	Databases []string `json:"databases,omitempty"` // the server's databases with tables, which a copy replaces
}

// ExtraOrder is the body of api.SiteSaveExtra. A frozen site's primary saves the transactions that lie beyond Shared.
// It is repeated until Extra.Done.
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
