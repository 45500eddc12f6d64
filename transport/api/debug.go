package api

// DebugFetch (no body, DebugAnswer) asks a daemon about itself. An operator asks any keeper, and the leader asks proxies and
// agents. The request is read-only.
const DebugFetch = "DebugFetch"

// DebugRelay (DebugRelayRequest, DebugAnswer) makes the leader send DebugFetch for an operator. The request is read-only.
const DebugRelay = "DebugRelay"

// DebugRelayRequest names a proxy or an agent.
type DebugRelayRequest struct {
	Role string `json:"role"` // RoleProxy or RoleAgent
	Name string `json:"name"` // CLUSTER/ID of a proxy, or an agent's datasource
}

// DebugAnswer is what a daemon knows about itself. Each text is compressed with gzip, and may be cut to fit into a frame.
type DebugAnswer struct {
	Version    string `json:"version"`
	Log        []byte `json:"log"`        // the newest lines
	Metrics    []byte `json:"metrics"`    // in the text format of Prometheus
	Goroutines []byte `json:"goroutines"` // stacks, without the values of arguments
}
