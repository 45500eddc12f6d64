package api

import "time"

// Requests about the event log.
const (
	EventList = "EventList"
	// EventStart starts the log of an open fleet, which raises the keepers' feature level. It has no body.
	EventStart = "EventStart"
	// EventReport hands the leader what happened elsewhere: on a follower, or at an agent's gRPC port.
	EventReport = "EventReport"
)

// Kinds of events. The keepers bound each kind on its own.
const (
	EventChange   = "change"   // by an operator or by zero, and enrolments
	EventRoutine  = "routine"  // by a daemon in its ordinary work
	EventRefusal  = "refusal"  // attempts that changed nothing
	EventSections = "sections" // counts of writes
	EventFinding  = "finding"  // a finding was raised or has cleared
	EventCrash    = "crash"    // of the server in From; ServerErrorLog has its error log
)

// Event is one line of the event log. Its texts may come from any caller.
type Event struct {
	Cursor  string    `json:"cursor"` // names the event; a list can resume after it
	Time    time.Time `json:"time"`   // by a keeper's clock; of the first, if Count is above 1
	Kind    string    `json:"kind"`
	Role    string    `json:"role,omitempty"` // "zero" for the keepers' own decisions
	Name    string    `json:"name,omitempty"`
	Proved  bool      `json:"proved"`         // false: role and name are only claimed
	From    string    `json:"from,omitempty"` // the caller's address
	Request string    `json:"request"`
	Subject string    `json:"subject,omitempty"` // key=value pairs
	Outcome string    `json:"outcome"`           // ok, started, refused, failed, unknown, or the last state of a switch or task
	Code    Code      `json:"code,omitempty"`
	Detail  string    `json:"detail,omitempty"` // the caller's reason, or the cause of a failure
	Count   uint64    `json:"count"`            // of alike events
}

// EventListRequest is the body of EventList. An empty filter matches all.
type EventListRequest struct {
	After   string    `json:"after,omitempty"` // a cursor; empty: the start of the log
	Since   time.Time `json:"since,omitzero"`
	Last    int       `json:"last,omitempty"`  // begin so many matches before the end; 0: with the first
	Limit   int       `json:"limit,omitempty"` // as in Page
	Kinds   []string  `json:"kinds,omitempty"`
	By      string    `json:"by,omitempty"` // a role or a name
	Request string    `json:"request,omitempty"`
	Subject string    `json:"subject,omitempty"` // a part of it
	Outcome string    `json:"outcome,omitempty"`
}

// EventListAnswer answers EventList.
type EventListAnswer struct {
	Started bool     `json:"started"`           // false: the keepers record nothing yet
	Events  []Event  `json:"events"`            // oldest first
	Dropped []string `json:"dropped,omitempty"` // the kinds whose bound has removed events of the range
	Cursor  string   `json:"cursor"`            // the After of the next request
	More    bool     `json:"more,omitempty"`    // that request has further events already
}

// EventReportRequest is the body of EventReport.
type EventReportRequest struct {
	Events []Event `json:"events"`
}
