package api

// Protection is one safeguard of a host group, as the leader observes it.
type Protection struct {
	Name string `json:"name"` // stable, such as "automatic failover"
	Has  bool   `json:"has"`
	Why  string `json:"why,omitempty"` // the group lacks it, in a few words
}
