package api

const (
	// HostInvite makes a token with which new hosts get an operator's identity. It answers with a TokenAnswer.
	HostInvite = "HostInvite"
	// HostJoin spends such a token. Like TrustEnrol, it needs TLS and no certificate.
	HostJoin = "HostJoin"
	// HostLeave revokes the key of the local proxy that sends it. Its body is empty.
	HostLeave = "HostLeave"
	// KeeperAddresses takes and answers an AddressList. If the request lists exactly the keepers, the answer waits a few
	// seconds for a change.
	KeeperAddresses = "KeeperAddresses"
)

// InviteRequest is the body of HostInvite.
type InviteRequest struct {
	Hosts   int   `json:"hosts,omitempty"`   // how many may join; 0: one
	ValidMs int64 `json:"validMs,omitempty"` // 0: 24 hours

	// With Accounts, each host gets the identity of a local proxy of Cluster in place of an operator's, through TrustEnrol.
	Accounts string `json:"accounts,omitempty"`
	Cluster  string `json:"cluster,omitempty"`
}

// HostJoinRequest is the body of HostJoin.
type HostJoinRequest struct {
	Secret string `json:"secret"`
	Name   string `json:"name"` // of the operator
	// Request is a certificate request in DER. Without it the keepers check the same, and spend nothing. A repeated request
	// for the same key spends nothing either.
	Request []byte `json:"request,omitempty"`
}

// HostJoinAnswer answers HostJoin.
type HostJoinAnswer struct {
	Certificate   []byte   `json:"certificate,omitempty"` // DER
	Roster        Roster   `json:"roster"`
	Keepers       []string `json:"keepers"`
	Groups        []Group  `json:"groups,omitempty"`
	ProbePassword string   `json:"probePassword,omitempty"` // ProbeSecret, if the fleet has it

	// A token for local proxies shows only Keepers and these.
	Accounts string `json:"accounts,omitempty"`
	Cluster  string `json:"cluster,omitempty"`
}

// AddressList holds the keepers' addresses, sorted.
type AddressList struct {
	Keepers []string `json:"keepers"`
}
