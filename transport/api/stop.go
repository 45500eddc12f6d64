package api

// StopNotice tells the leader that the calling keeper, proxy or agent stops on purpose. It has no body.
const StopNotice = "StopNotice"

// StopVerdict answers a heartbeat that announces a clean stop of the agent's server.
type StopVerdict struct {
	ID    string `json:"id"`    // the heartbeat's Stopping
	Ready bool   `json:"ready"` // waiting longer gains nothing
	Text  string `json:"text"`  // what was done, what is awaited, or why nothing can be done
}
