package api

// Orders to the replica that is to acknowledge the first commit after a planned switch. An agent that does not know them
// does the same work in FollowDatasource, while clients wait.
const (
	// PresetSourceDatasource makes the replica apply what it has received, stop, and store the candidate as its source. It
	// takes nothing from the candidate before FollowDatasource. After an error the replica may be stopped.
	PresetSourceDatasource = "PresetSourceDatasource"
	// RestoreSourceDatasource makes that replica follow the old primary again, in a rollback.
	RestoreSourceDatasource = "RestoreSourceDatasource"
)

// SourceDatasourceRequest is the body of PresetSourceDatasource and RestoreSourceDatasource.
type SourceDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Replica   Datasource `json:"replica"`
	Source    Datasource `json:"source"`
}
