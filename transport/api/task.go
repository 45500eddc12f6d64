package api

// Requests from an operator to a keeper. CloneStart, CloneCancel and BackupCreate answer with a [Task].
const (
	CloneStart   = "CloneStart"
	CloneCancel  = "CloneCancel"
	BackupCreate = "BackupCreate"
	TaskList     = "TaskList"
)

// Kinds of a task.
const (
	TaskClone  = "clone"
	TaskBackup = "backup" // a full backup
	TaskBinlog = "binlog" // a requested backup of binary logs
)

// States of a task.
const (
	TaskRunning   = "running"
	TaskDone      = "done"
	TaskFailed    = "failed"
	TaskCancelled = "cancelled"
	TaskLost      = "lost" // the agent stopped reporting; a later report replaces this state
)

// TaskReport is an agent's account of one clone or backup. It contains no secret.
type TaskReport struct {
	ID       string `json:"id"` // at most 128 bytes; unique for one datasource and kind
	Kind     string `json:"kind"`
	State    string `json:"state"`
	Phase    string `json:"phase,omitempty"` // the current phase, or the phase that failed
	Donor    string `json:"donor,omitempty"`
	Bytes    int64  `json:"bytes,omitempty"`
	Total    int64  `json:"total,omitempty"`    // estimated bytes; 0: unknown
	Rate     int64  `json:"rate,omitempty"`     // bytes a second
	LeftMS   int64  `json:"leftMs,omitempty"`   // 0: unknown
	Position string `json:"position,omitempty"` // GTID position of the copy
	Location string `json:"location,omitempty"` // of a backup, or of the data that a clone replaced
	Error    string `json:"failure,omitempty"`  // "error" is taken in zeroctl's JSON
	// InPlace says why a MySQL clone deletes the old data first, although its agent has --clone-beside.
	InPlace string `json:"inPlace,omitempty"`
	// Lacks names the tables whose rows a finished copy lacks. The keepers know it for as long as the agent repeats the report.
	Lacks string `json:"lacks,omitempty"`
	// Saved is the agent's copy of the writes that only a clone's recipient had. The keepers know it for as long as Lacks.
	Saved string `json:"saved,omitempty"`
}

// Task is a clone or a backup as the keepers know it.
type Task struct {
	TaskReport
	HostGroup string `json:"hostGroup"`
	Address   string `json:"address"` // a clone's recipient, or the datasource that is backed up
	By        string `json:"by"`
	StartedMS int64  `json:"startedMs"` // unix milliseconds
	EndedMS   int64  `json:"endedMs,omitempty"`
}

// CloneStartRequest replaces the data of the datasource Address with a copy of a donor's data.
type CloneStartRequest struct {
	Address string `json:"address"`
	Donor   string `json:"donor,omitempty"` // default: the keepers choose
	Force   bool   `json:"force,omitempty"` // replace a server that is not empty
	// HoldWrites lets the keepers close a primary that has no other acknowledging replica, until the clone ends.
	HoldWrites bool `json:"holdWrites,omitempty"`
	// DeleteFirst lets the server delete its data before the copy, if its volume has no room for both. It implies Force.
	DeleteFirst bool `json:"deleteFirst,omitempty"`
}

// CloneCancelRequest cancels the running clone of a datasource.
type CloneCancelRequest struct {
	Address string `json:"address"`
	Force   bool   `json:"force,omitempty"` // also if that leaves the server without data
}

// BackupCreateRequest starts a full backup of a host group.
type BackupCreateRequest struct {
	HostGroup string `json:"hostGroup"`
	Address   string `json:"address,omitempty"` // default: the keepers choose
}

// TaskListRequest lists tasks, newest first. An empty field matches every task.
type TaskListRequest struct {
	ID        string `json:"id,omitempty"`
	Kind      string `json:"kind,omitempty"`
	HostGroup string `json:"hostGroup,omitempty"`
	Address   string `json:"address,omitempty"`
	Page
}

// TaskListAnswer answers TaskList.
type TaskListAnswer struct {
	Tasks []Task `json:"tasks"`
	Next  string `json:"next,omitempty"`
}
