package api

// Protection is one safeguard of a host group, as the leader observes it.
type Protection struct {
	Name string `json:"name"` // stable, such as "automatic failover"
	Has  bool   `json:"has"`
	Why  string `json:"why,omitempty"` // the group lacks it, in a few words
}

// SingleLoss is one server or host without which a host group would take no writes.
type SingleLoss struct {
	Kind   string `json:"kind"` // LossOfServer or LossOfHost
	Name   string `json:"name"` // its address
	Why    string `json:"why"`
	Remedy string `json:"remedy"`
}

// Kinds of a SingleLoss.
const (
	LossOfServer = "server"
	LossOfHost   = "host"
)
