package api

// Requests from an operator to a keeper, which restart a host group's servers one at a time.
const (
	RestartPlan  = "RestartPlan"  // read-only
	RestartStart = "RestartStart" // answers when the agent reports the restart
)

// RestartDatasource orders a replica's agent to restart its server. The agent answers at once, and reports the work in its
// heartbeats as a task of the kind TaskRestart. A repeated order with the same ID starts nothing.
const RestartDatasource = "RestartDatasource"

// TaskRestart is the kind of a restart's report. The keepers do not record it.
const TaskRestart = "restart"

// RestartDatasourceRequest is the body of RestartDatasource.
type RestartDatasourceRequest struct {
	ID string `json:"id"`
}

// RestartStartRequest restarts one replica.
type RestartStartRequest struct {
	ID      string `json:"id"` // chosen by the caller, so that a retry restarts nothing
	Address string `json:"address"`
	// AllowLast permits the restart of the only replica that acknowledges commits.
	AllowLast bool `json:"allowLast,omitempty"`
}

// RestartPlanRequest asks how a group's servers stand for a restart.
type RestartPlanRequest struct {
	HostGroup string `json:"hostGroup"`
	// Reach is a GTID position. A replica that has not applied it is unsettled, unless the replica is delayed on purpose.
	Reach string `json:"reach,omitempty"`
}

// RestartPlanAnswer answers RestartPlan.
type RestartPlanAnswer struct {
	Obstacle string          `json:"obstacle,omitempty"` // why no server may restart now
	Position string          `json:"position,omitempty"` // of the primary
	Servers  []RestartServer `json:"servers"`            // by index
}

// RestartServer is how one server stands for a restart.
type RestartServer struct {
	Address  string `json:"address"`
	Primary  bool   `json:"primary,omitempty"`
	HandsOff bool   `json:"handsOff,omitempty"`
	UptimeS  int64  `json:"uptimeS"`
	// Unable says why its agent restarts no server. Unsettled says why the server is not in its place in the group.
	Unable    string `json:"unable,omitempty"`
	Unsettled string `json:"unsettled,omitempty"`
	// Rebuild says why the server cannot rejoin without a clone.
	Rebuild string `json:"rebuild,omitempty"`
	// StopCost says in a sentence what its stop would cost now. An older keeper leaves it out.
	StopCost string `json:"stopCost,omitempty"`
	// Last is set for the only replica that acknowledges commits, and says what follows from its restart.
	Last    string      `json:"last,omitempty"`
	Restart *TaskReport `json:"restart,omitempty"` // the newest that its agent reports
}
