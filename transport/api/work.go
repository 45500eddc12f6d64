package api

import "time"

// Requests from an operator to the leader about long work.
const (
	WorkList           = "WorkList"           // read-only; has no body
	GroupRestart       = "GroupRestart"       // answers with a RollingRestart, which the keepers then drive
	GroupRestartShow   = "GroupRestartShow"   // read-only; takes a WorkRef, and answers with the newest RollingRestart
	GroupRestartCancel = "GroupRestartCancel" // takes a WorkRef, and answers with the RollingRestart
	BackupCancel       = "BackupCancel"       // takes a WorkRef, and answers with the Task
)

// CancelBackup orders an agent to give up the full backup that its BackupDatasourceRequest names.
const CancelBackup = "CancelBackup"

// WorkRef names the host group whose work is meant.
type WorkRef struct {
	HostGroup string `json:"hostGroup"`
}

// WorkListAnswer has the records of the work that runs, and of each host group's newest work of each kind.
type WorkListAnswer struct {
	Tasks         []Task           `json:"tasks,omitempty"`
	Restarts      []RollingRestart `json:"restarts,omitempty"`
	Switches      []Switch         `json:"switches,omitempty"`
	Rewinds       []Rewind         `json:"rewinds,omitempty"`
	Verifications []Verification   `json:"verifications,omitempty"`
	Sites         map[string]Site  `json:"sites,omitempty"` // by host group

	// Only a caller with a certificate gets the rotations.
	Passwords *PasswordRotation `json:"passwords,omitempty"`
	Keys      *RotationAnswer   `json:"keys,omitempty"`

	Unread []string `json:"unread,omitempty"` // why some records are missing
}

// GroupRestartRequest is the body of GroupRestart. Its choices are those of RestartStartRequest and SwitchStartRequest.
type GroupRestartRequest struct {
	HostGroup         string    `json:"hostGroup"`
	Reason            string    `json:"reason"`
	Before            time.Time `json:"before,omitzero"` // servers that have started since are skipped; zero: now
	WaitMS            int64     `json:"waitMs"`          // how long a server may take to restart, and then to catch up
	AllowLast         bool      `json:"allowLast,omitempty"`
	AcceptDifferences bool      `json:"acceptDifferences,omitempty"`
	CloseLockHolders  bool      `json:"closeLockHolders,omitempty"`
}

// RollingRestart is the record of a GroupRestart.
type RollingRestart struct {
	ID        string    `json:"id"`
	HostGroup string    `json:"hostGroup"`
	By        string    `json:"by"`
	Before    time.Time `json:"before"`
	State     string    `json:"state"` // that of a task
	Code      Code      `json:"code,omitempty"`
	Error     string    `json:"failure,omitempty"`
	Started   time.Time `json:"started"`
	Ended     time.Time `json:"ended,omitzero"`

	Restarted []string        `json:"restarted,omitempty"`
	Skipped   []SkippedServer `json:"skipped,omitempty"`
	Left      []string        `json:"left,omitempty"`  // in their order
	Step      string          `json:"step,omitempty"`  // for the first of Left
	Waits     string          `json:"waits,omitempty"` // what keeps it in that step
	Primary   string          `json:"primary,omitempty"`
	Switch    string          `json:"switch,omitempty"`
}
