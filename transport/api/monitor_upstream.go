package api

// MonitorUpstream (MonitorUpstreamRequest, no answer) tells the leader that a Zabbix server does not serve the calling zeroproxy.
// The leader shows that as a finding while the zeroproxy repeats the request.
const MonitorUpstream = "MonitorUpstream"

// MonitorUpstreamRequest has versions of the form 7.0.
type MonitorUpstreamRequest struct {
	Speaks string `json:"speaks"`           // what the zeroproxy claims
	Server string `json:"server,omitempty"` // empty: the server names no version
	// Refuses means that the server refuses reports without a reason. Otherwise it withholds the configuration.
	Refuses bool `json:"refuses,omitempty"`
	// Silent means that no server has accepted a report for 2 minutes, and that nothing points to its version.
	Silent bool `json:"silent,omitempty"`
}
