package api

import "time"

// Requests about the secrets that the keepers carry. Each needs a certificate. A daemon may keep its copy without asking
// again: only a rotation changes a secret, and the leader then sends the new value.
const (
	SecretCreate  = "SecretCreate"  // takes a Secret, and answers with the stored one, which may be older
	SecretGet     = "SecretGet"     // takes a SecretRequest, and answers with a Secret
	SecretDelete  = "SecretDelete"  // takes a SecretRequest; an absent secret is no error
	SecretList    = "SecretList"    // takes a Page
	SecretRecover = "SecretRecover" // opens the secrets of a former CA, and seals them with the current one
)

// ProbeSecret names the password of the proxies' probe account in a fleet that zeroctl setup has made.
const ProbeSecret = "probe"

// Secret is a password or a key.
type Secret struct {
	Name    string `json:"name"`              // 1 to 200 of A-Z a-z 0-9 . _ -, and no dot first
	Cluster string `json:"cluster,omitempty"` // its proxies may read the secret; empty: only operators may
	Value   string `json:"value,omitempty"`   // at most 8 KiB; empty in SecretCreate: the leader generates a password
	// WhileUsed lets the leader delete the secret once no stored version of the cluster's configuration names it.
	WhileUsed bool      `json:"whileUsed,omitempty"`
	Created   time.Time `json:"created,omitzero"`
	// LacksCA, in a list, is the hash of the CA that sealed the secret, if the leader lacks that CA's key.
	LacksCA string `json:"lacksCA,omitempty"`
}

// SecretRequest names a secret.
type SecretRequest struct {
	Name string `json:"name"`
}

// SecretListAnswer answers SecretList. It holds no value.
type SecretListAnswer struct {
	Secrets []Secret `json:"secrets"`
	Next    string   `json:"next,omitempty"`
}

// SecretRecoverRequest is the body of SecretRecover. If the former CA is lost, Name and Value bring one secret back from a host's copy.
type SecretRecoverRequest struct {
	Authority string `json:"authority,omitempty"` // the former CA's key and certificate in PEM
	Name      string `json:"name,omitempty"`
	Value     string `json:"value,omitempty"`
}

// SecretRecoverAnswer answers SecretRecover.
type SecretRecoverAnswer struct {
	Recovered int `json:"recovered"`
	Left      int `json:"left"` // secrets that the leader still cannot open
}
