package api

// Requests from an operator to the leader. Each takes a SettingsRequest, and a SettingsAnswer answers it.
const (
	SettingsShow = "SettingsShow" // read-only
	SettingsTry  = "SettingsTry"  // has each server judge Values, and stores nothing
)

// Orders from the leader to an agent. Both are safe to repeat.
const (
	FollowSettings = "FollowSettings" // takes a SettingsOrder
	JudgeSettings  = "JudgeSettings"  // takes a SettingsRequest, and answers with a SettingsReport that has only Refused and KnowsAdvised
)

// SettingsRequest is about the section settings of a host group.
type SettingsRequest struct {
	HostGroup string            `json:"hostGroup"`
	Values    map[string]string `json:"values,omitempty"` // the whole section
	// Again names unchanged settings that the agents apply once more, in spite of a SET GLOBAL or a failed start.
	Again []string `json:"again,omitempty"`
}

// SettingsOrder gives an agent its group's settings.
type SettingsOrder struct {
	ID     string            `json:"id"` // differs for different orders; empty without Values and Held
	Values map[string]string `json:"values,omitempty"`
	// Held names the settings with which another server did not start. A server that does not run with them yet leaves them out.
	Held []string `json:"held,omitempty"`
}

// SettingsReport says how a server stands to its group's settings. Its maps are by the name of a setting.
type SettingsReport struct {
	ID      string `json:"id,omitempty"`      // of the agent's order
	Done    bool   `json:"done,omitempty"`    // the agent has done what it can for that order
	Problem string `json:"problem,omitempty"` // why it can do nothing

	Running map[string]string `json:"running,omitempty"` // the server's values of the group's settings
	Pending map[string]string `json:"pending,omitempty"` // the values that a restart brings
	Refused map[string]string `json:"refused,omitempty"` // why a value does not reach the server
	Failed  map[string]string `json:"failed,omitempty"`  // the group's values with which the server did not start
	Changed map[string]string `json:"changed,omitempty"` // the values of SET GLOBAL that a restart would undo
	Own     map[string]string `json:"own,omitzero"`      // lasting values that are neither the group's nor the defaults; nil: unknown

	// MayTrust says that the server can safely take log_bin_trust_function_creators=ON from its group.
	MayTrust bool `json:"mayTrust,omitempty"`
	// KnowsAdvised says that the agent knows the settings for which tuning.Advised is true.
	KnowsAdvised bool `json:"knowsAdvised,omitempty"`
}

// SettingsAnswer has a host group's settings and its servers.
type SettingsAnswer struct {
	HostGroup string            `json:"hostGroup"`
	Values    map[string]string `json:"values"`
	Servers   []ServerSettings  `json:"servers"`
}

// ServerSettings is one server of a SettingsAnswer. Done is true only for the group's present settings.
type ServerSettings struct {
	Address string `json:"address"`
	Away    string `json:"away,omitempty"` // why the server can take no settings now
	SettingsReport
}
