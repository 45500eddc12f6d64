package api

import "time"

// An operator sends these requests with an AgentRef to the leader, which passes them on to the agent. They are read-only.
// Viewers may not send them, because the answers can hold statements and passwords.
const (
	ServerErrorLog  = "ServerErrorLog"  // ErrorLogAnswer
	ServerVariables = "ServerVariables" // the global variables, as a JSON object of texts
)

// ErrorLogAnswer has the end of a server's error log, now and at its last crashes.
type ErrorLogAnswer struct {
	Log     ErrorLog `json:"log"`
	Crashes []Crash  `json:"crashes"` // newest first
}

// ErrorLog is the end of a server's error log.
type ErrorLog struct {
	Source  string `json:"source,omitempty"` // a file, or a unit's journal
	Text    string `json:"text"`
	Problem string `json:"problem,omitempty"` // why it could not be read
}

// Crash is an end of a server's process other than a clean shutdown.
type Crash struct {
	Time time.Time `json:"time"` // by its host's clock; the crash's event has the same
	Exit string    `json:"exit"` // the exit status or the signal, in words
	Log  ErrorLog  `json:"log"`
}
