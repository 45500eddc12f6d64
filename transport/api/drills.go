package api

// Drills is what an agent knows of its group's scheduled restore drills. Times are milliseconds since 1970.
type Drills struct {
	Scheduled bool   `json:"scheduled,omitempty"` // this agent takes part
	Unable    string `json:"unable,omitempty"`    // why this agent cannot run a drill
	OverdueMS int64  `json:"overdueMs,omitempty"` // how long no drill has ended, if two scheduled ones are missing

	// The last drill.
	EndedMS int64  `json:"endedMs,omitempty"`
	Server  string `json:"server,omitempty"`
	Error   string `json:"error,omitempty"`

	// The point that the last successful drill restored.
	ProvenMS int64  `json:"provenMs,omitempty"`
	Position string `json:"position,omitempty"`
	Rows     string `json:"rows,omitempty"` // what it has compared with the primary; empty from an older agent
}
