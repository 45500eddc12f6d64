package api

import "time"

// Requests about a host group that has a source or a second site. Package transport/site has their bodies.
const (
	SiteInvite  = "SiteInvite"
	SiteFollow  = "SiteFollow"
	SitePromote = "SitePromote"
	SiteForget  = "SiteForget"
	SiteReturn  = "SiteReturn"
	SiteCall    = "SiteCall" // from a keeper or an agent of the other site
)

// Orders from the leader to an agent of such a group. Package transport/site describes them.
const (
	SiteSetSource     = "SiteSetSource"
	SiteInspectSource = "SiteInspectSource"
	SiteSaveExtra     = "SiteSaveExtra"
	SiteStageCopy     = "SiteStageCopy"
	SitePermitClone   = "SitePermitClone"
)

// A host group's roles among sites. A group that never had a source or a second site has the empty role, and acts as SiteMain.
const (
	SiteMain    = "main"    // its primary is writable
	SiteStandby = "standby" // its primary is read-only, and replicates from the source
	SiteFrozen  = "frozen"  // the other site was promoted without its consent; it neither serves nor replicates from there
)

// SiteRole is a host group's role. Only a new generation of the group's stamp changes whether it writes.
type SiteRole struct {
	Role  string `json:"role,omitempty"`
	Epoch uint64 `json:"epoch,omitempty"` // rises whenever the right to write changes sites
}

// Writes reports whether the group's primary may be writable.
func (r SiteRole) Writes() bool { return r.Role == "" || r.Role == SiteMain }

// SiteReport is an agent's part. Every agent that knows sites sends one.
type SiteReport struct {
	SiteRole        // as stored
	Source   string `json:"source,omitempty"` // digest of the source's settings that the agent has

	// Following means that the server acts as a standby's primary: it was promoted, is not fenced, and its agent keeps the
	// channel to the source started. It is to a standby what read_only=0 is to a main site, and does not depend on the source.
	Following bool   `json:"following,omitempty"`
	Address   string `json:"address,omitempty"`   // of the source that the channel uses
	Receiving bool   `json:"receiving,omitempty"` // the channel is connected
	Received  string `json:"received,omitempty"`  // GTID position of the channel's relay log
	Problem   string `json:"problem,omitempty"`   // why the channel does not receive or apply, with the remedy
	Broken    bool   `json:"broken,omitempty"`    // Problem does not end without a person
	Diverged  bool   `json:"diverged,omitempty"`  // the source gives GTIDs that this server has to other transactions

	Seen *SourceSighting `json:"seen,omitempty"` // from a primary; nil: the source has not answered yet
}

// SourceSighting is what a primary's agent last saw at its group's source.
type SourceSighting struct {
	AgeMS    int64  `json:"ageMs"`
	Position string `json:"position"`
	ReadOnly bool   `json:"readOnly,omitempty"`
	// LagMS is how long ago the source had nothing that this server lacks now. It grows while the source is silent. -1: unknown.
	LagMS int64 `json:"lagMs"`
	// KeepsLogsS is how long the source keeps its binary logs. 0: without end, or unknown.
	KeepsLogsS int64 `json:"keepsLogsS,omitempty"`
}

// Site describes a host group's source or second site.
type Site struct {
	SiteRole
	Since   time.Time `json:"since,omitzero"`    // of the role
	Outside bool      `json:"outside,omitempty"` // the source is a server that zero does not manage
	Source  []string  `json:"source,omitempty"`  // where a standby's primary replicates from
	Keepers []string  `json:"keepers,omitempty"` // of the other site

	OtherRole string    `json:"otherRole,omitempty"` // of the other site, as last heard
	Contact   time.Time `json:"contact,omitzero"`    // last answer of the other site or the outside source

	// The standby's state. A main site repeats what its standby reports.
	Receiving bool   `json:"receiving,omitempty"`
	LagMS     *int64 `json:"lagMs,omitempty"`    // writes that are younger may be lost with the source; nil: unknown
	PurgeInS  *int64 `json:"purgeInS,omitempty"` // until the source may purge a binary log that the standby needs
	Problem   string `json:"problem,omitempty"`
	Broken    bool   `json:"broken,omitempty"` // Problem does not end without a person

	Copying   string   `json:"copying,omitempty"`   // id of the rewind that makes the first copy
	Moving    string   `json:"moving,omitempty"`    // what an open move waits for
	Returned  bool     `json:"returned,omitempty"`  // the former source has all writes after SiteReturn, and may open
	OpenWith  []string `json:"openWith,omitempty"`  // the statements that then open it
	MoveError string   `json:"moveError,omitempty"` // why the last move was given up
	MayBeLost string   `json:"mayBeLost,omitempty"` // by the last promotion, if the source was lost
	Extra     string   `json:"extra,omitempty"`     // GTIDs that only this frozen site has, or that the outside source took after the move
	ExtraFile string   `json:"extraFile,omitempty"` // host:path of the saved extra writes
}
