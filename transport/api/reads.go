package api

// ReadServer is a server of a host group, as a source of reads for users with read_split.
type ReadServer struct {
	Address  string `json:"address"`
	ServerID string `json:"serverId,omitempty"`
	// Recorded means that a lossless failover keeps all that the server has received (R27).
	Recorded bool `json:"recorded,omitempty"`
	// Unfit is why the server serves no reads now.
	Unfit string `json:"unfit,omitempty"`
	// Tier ranks the read servers by their distance from the proxy; 0 is the nearest. A read goes to the lowest tier that can serve it.
	Tier int `json:"tier,omitempty"`

	// Only a proxy sets these. Weight is 0 for a server outside the group's read list.
	Weight int    `json:"weight,omitempty"`
	Reads  uint64 `json:"reads,omitempty"` // since the proxy's start
	// RoundTripUS is the round-trip time from the proxy; 0: unknown.
	RoundTripUS int64 `json:"roundTripUs,omitempty"`
	// Transactions counts the read-only transactions that have their snapshot on the server now.
	Transactions int `json:"transactions,omitempty"`
	// InUse: the server has such a transaction, or may get one at any moment.
	InUse bool `json:"inUse,omitempty"`
}

// ReadReport says where a proxy has sent a host group's reads since its start.
type ReadReport struct {
	Proxy     string            `json:"proxy,omitempty"` // set by the keeper
	Servers   []ReadServer      `json:"servers"`
	OnPrimary map[string]uint64 `json:"onPrimary"` // by reason
	Questions uint64            `json:"questions"` // for the primary's position
}
