package api

import "time"

// Requests from an operator to a keeper about the comparison of a host group's data. Each takes a [VerifyRequest], and
// answers with a [Verification].
const (
	VerifyStart  = "VerifyStart"
	VerifyCancel = "VerifyCancel"
	VerifyShow   = "VerifyShow"
)

// VerifyRequest names a host group. Only VerifyStart reads the other fields.
type VerifyRequest struct {
	HostGroup   string   `json:"hostGroup"`
	Only        []string `json:"only,omitempty"` // each DATABASE or DATABASE.NAME; empty: all
	Unthrottled bool     `json:"unthrottled,omitempty"`
}

// What is known of a host group's data.
const (
	VerifyEqual      = "equal"      // every table was compared on every server, and no difference stands
	VerifyIncomplete = "incomplete" // no difference stands, but a table or a server was not compared
	VerifyDiffers    = "differs"
)

// VerifySummary says whether and when a host group's data was compared.
type VerifySummary struct {
	EveryMS  int64     `json:"everyMs,omitempty"` // 0: no schedule
	Compared time.Time `json:"compared,omitzero"` // end of the last run over all tables
	Result   string    `json:"result,omitempty"`  // empty: unknown
	Running  bool      `json:"running,omitempty"`
}

// Verification is what the comparisons of a host group have found.
type Verification struct {
	HostGroup        string               `json:"hostGroup"`
	Summary          VerifySummary        `json:"summary"`
	Next             time.Time            `json:"next,omitzero"`  // of the schedule
	Run              *VerifyRun           `json:"run,omitempty"`  // the open run, or the last one
	Full             *VerifyRun           `json:"full,omitempty"` // the last run that went through all tables, if that is another
	Differences      []StandingDifference `json:"differences"`
	Nontransactional []string             `json:"nontransactional,omitempty"` // tables whose engine has no transactions
}

// VerifyRun is one comparison.
type VerifyRun struct {
	ID               string    `json:"id"`
	By               string    `json:"by"`
	Only             []string  `json:"only,omitempty"`
	Nontransactional bool      `json:"nontransactional,omitempty"` // only such tables
	Unthrottled      bool      `json:"unthrottled,omitempty"`
	State            string    `json:"state"` // that of a task
	Started          time.Time `json:"started"`
	Ended            time.Time `json:"ended,omitzero"`
	Error            string    `json:"error,omitempty"`
	Waits            string    `json:"waits,omitempty"` // why an open run makes no progress

	Table       string `json:"table,omitempty"` // in work
	Tables      int    `json:"tables"`
	TablesTotal int    `json:"tablesTotal"`
	Rows        int64  `json:"rows"`
	RowsTotal   int64  `json:"rowsTotal"` // an estimate

	Servers    []string        `json:"servers"` // that took part throughout
	Skipped    []SkippedServer `json:"skipped,omitempty"`
	Uncompared []Uncompared    `json:"uncompared,omitempty"`
	Truncated  bool            `json:"truncated,omitempty"` // more objects were not compared than Uncompared lists
}

// SkippedServer is a server that a comparison left out, from its start or later.
type SkippedServer struct {
	Address string `json:"address"`
	Reason  string `json:"reason"`
}

// StandingDifference is a difference that no rebuild and no later comparison has ended.
type StandingDifference struct {
	Kind    string     `json:"kind"`  // as in DataDifference
	Table   string     `json:"table"` // empty: further objects
	Key     string     `json:"key,omitempty"`
	From    string     `json:"from,omitempty"` // From and To are users' data, and only operators get them
	To      string     `json:"to,omitempty"`
	Detail  string     `json:"detail,omitempty"`
	Sides   [][]string `json:"sides"`             // the servers that agree with each other
	Drifted []string   `json:"drifted,omitempty"` // outvoted by a majority that included the primary
	Verdict string     `json:"verdict"`           // in words
	Found   time.Time  `json:"found"`
}
