package api

// Requests from an operator to a keeper.
const (
	ClusterView = "ClusterView"
	BrakeSet    = "BrakeSet"
)

// ClusterViewAnswer is what `zeroctl status` shows.
type ClusterViewAnswer struct {
	ClusterID string   `json:"clusterId"`
	Epoch     uint64   `json:"epoch"`
	Leader    Member   `json:"leader"`
	Members   []Member `json:"members"`
	Groups    []Group  `json:"groups"`
	Proxies   []Proxy  `json:"proxies"`
	Agents    []Agent  `json:"agents"`
	Nodes     []*Node  `json:"nodes,omitempty"`
	Problems  []string `json:"problems"` // for an operator to check
	Brake     *Hold    `json:"brake,omitempty"`
	// Findings are the problems with their types, and the notes. Older keepers send none.
	Findings []Finding `json:"findings,omitempty"`
	// FeatureLevel is the command level in use. A keeper with a lower level cannot be a member.
	FeatureLevel uint32 `json:"featureLevel,omitempty"`
	// Trust is nil in the answer of an older keeper.
	Trust *TrustSummary `json:"trust,omitempty"`

	KeeperDisks map[string]Disks `json:"keeperDisks,omitempty"` // by the keeper's name

	LocalProxies []Proxy `json:"localProxies,omitempty"` // Proxies leaves them out
}

// BrakeRequest sets or releases the brake, which stops automatic switches in the whole cluster.
type BrakeRequest struct {
	On     bool   `json:"on"`
	Reason string `json:"reason,omitempty"` // required with On
}
