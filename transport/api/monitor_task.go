package api

import "time"

// MonitorTaskRun (MonitorTaskRequest, Written with the id) is an operator's request. Send it in a session.
// Forbidden means that the leader or the proxy lacks the permission for commands.
const MonitorTaskRun = "MonitorTaskRun"

// States of a monitoring task.
const (
	MonitorTaskPending = "pending"
	MonitorTaskSent    = "sent" // final for a check, which has no result
	MonitorTaskDone    = "done"
	MonitorTaskFailed  = "failed"
	MonitorTaskExpired = "expired" // never sent
	MonitorTaskUnknown = "unknown" // sent, but no result came in time
)

// MonitorTaskRequest asks a host's proxy to check the item Key now, or to run Command.
type MonitorTaskRequest struct {
	Host     string `json:"host"`
	Key      string `json:"key,omitempty"`
	Command  string `json:"command,omitempty"`
	Via      string `json:"via,omitempty"`  // agent (default), proxy, ssh or telnet
	TTLS     int    `json:"ttlS,omitempty"` // default 600
	Port     int    `json:"port,omitempty"` // this field and the rest are for ssh and telnet
	Username string `json:"username,omitempty"`
	// These are names of files in the keepers' directory of secrets.
	PasswordSecret   string `json:"passwordSecret,omitempty"`
	PublicKeySecret  string `json:"publicKeySecret,omitempty"`
	PrivateKeySecret string `json:"privateKeySecret,omitempty"`
}

// MonitorTask is the record of a task.
type MonitorTask struct {
	ID uint64 `json:"id"`
	MonitorTaskRequest
	Proxy   string    `json:"proxy"`
	By      string    `json:"by"`   // the user who asked
	From    string    `json:"from"` // that user's peer address
	Created time.Time `json:"created"`
	State   string    `json:"state"`
	Output  string    `json:"output,omitempty"`
	Updated time.Time `json:"updated"`
}
