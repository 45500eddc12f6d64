package api

import "time"

// Requests from a node to a keeper, on behalf of a tunnel client. Send them in a session.
const (
	// TunnelRegister (TunnelRegisterRequest, Written) creates a client. Conflict means that an id is taken.
	// RateLimited means that the table is full.
	TunnelRegister = "TunnelRegister"
	// TunnelLogin (TunnelLoginRequest, TunnelLoginAnswer) makes the node the client's owner. Unauthenticated means
	// an unknown client or a wrong token. StaleGeneration means that the node's registration has ended.
	// Conflict means that the same process has logged in since.
	TunnelLogin = "TunnelLogin"
	// TunnelLogout (LoginRef, Written) ends a login. If that login has already ended, nothing changes.
	TunnelLogout = "TunnelLogout"
	// TunnelTokenSet (TunnelTokenSetRequest, Written) completes a rotation. Conflict means that the login has
	// ended, or that no rotation is pending. Setting the current token again succeeds and changes nothing.
	TunnelTokenSet = "TunnelTokenSet"
)

// Requests from an operator to a keeper. Send the writes in a session.
const (
	TunnelClientList   = "TunnelClientList"   // TunnelClientListRequest, TunnelClientListAnswer
	TunnelClientShow   = "TunnelClientShow"   // TunnelClientRequest, TunnelClient
	TunnelClientKick   = "TunnelClientKick"   // TunnelClientRequest, Written; Conflict if the client is offline
	TunnelClientDelete = "TunnelClientDelete" // TunnelClientRequest, Written; deletes the client's transfers too
	TunnelClientRotate = "TunnelClientRotate" // TunnelClientRotateRequest, Written
	TunnelClientPrune  = "TunnelClientPrune"  // TunnelClientPruneRequest, TunnelClientPruneAnswer
)

// Reasons for the end of a login.
const (
	EndedClosed   = "closed"
	EndedKicked   = "kicked"
	EndedNodeGone = "node gone"
)

// TunnelClient is a registered client.
type TunnelClient struct {
	ClientID string    `json:"clientId"`
	TunnelID string    `json:"tunnelId"`
	Name     string    `json:"name,omitempty"` // chosen by the client, so neither unique nor trusted
	Created  time.Time `json:"created"`

	Login *Login    `json:"login,omitempty"` // nil: offline
	Ended string    `json:"ended,omitempty"` // why the client is offline; empty before the first login
	Since time.Time `json:"since"`           // of the login, or of being offline

	Rotating      bool      `json:"rotating,omitempty"`     // the client must replace its token
	Rotated       time.Time `json:"rotated,omitzero"`       // when the last rotation completed
	OldTokenUntil time.Time `json:"oldTokenUntil,omitzero"` // the end of that rotation's overlap
	LockedUntil   time.Time `json:"lockedUntil,omitzero"`   // no AuthCode is checked before this time

	TokenDigest    []byte `json:"tokenDigest,omitempty"` // only nodes receive the digests
	OldTokenDigest []byte `json:"oldTokenDigest,omitempty"`
}

// Admits checks a token in constant time. A nil client admits none. The keepers check each login again.
func (c *TunnelClient) Admits(token string, now time.Time) bool {
	digest := Digest(token)
	return c != nil && (sameDigest(c.TokenDigest, digest) || sameDigest(c.OldTokenDigest, digest) && now.Before(c.OldTokenUntil))
}

// Login says which node owns a client.
type Login struct {
	NodeID       string `json:"nodeId"`
	ConnectionID string `json:"connectionId"`
	Epoch        uint64 `json:"epoch"`              // the login's log index; not comparable across a restore
	Instance     string `json:"instance,omitempty"` // the client's process
	RemoteAddr   string `json:"remoteAddr,omitempty"`
	Version      string `json:"version,omitempty"`
}

// LoginRef names one login.
type LoginRef struct {
	ClientID     string `json:"clientId"`
	ConnectionID string `json:"connectionId"` // random for each login
}

// TunnelRegisterRequest carries the ids that the node made, and the digests of the secrets.
type TunnelRegisterRequest struct {
	ClientID       string `json:"clientId"`
	TunnelID       string `json:"tunnelId"`
	TokenDigest    []byte `json:"tokenDigest"`
	AuthCodeDigest []byte `json:"authCodeDigest"`
	Name           string `json:"name,omitempty"`
	JoinSecret     string `json:"joinSecret,omitempty"` // of a token for RoleTunnel, which the registration spends
}

// TunnelLoginRequest logs a client in. Instance and Attempt keep a delayed login from displacing a later
// login of the same process.
type TunnelLoginRequest struct {
	LoginRef
	Node        NodeRef `json:"node"`
	TokenDigest []byte  `json:"tokenDigest"`
	Instance    string  `json:"instance,omitempty"` // random for each start of the client; empty: attempts are not ordered
	Attempt     uint64  `json:"attempt,omitempty"`  // rises with every login that the instance sends
	RemoteAddr  string  `json:"remoteAddr,omitempty"`
	Version     string  `json:"version,omitempty"`
}

// TunnelLoginAnswer answers TunnelLogin.
type TunnelLoginAnswer struct {
	Epoch uint64 `json:"epoch"`
}

// TunnelTokenSetRequest replaces a client's token. The client must have saved the new token beside the old one.
type TunnelTokenSetRequest struct {
	LoginRef
	TokenDigest []byte `json:"tokenDigest"`
}

// TunnelClientRequest names a client.
type TunnelClientRequest struct {
	Client string `json:"client"` // ClientId or TunnelId
}

// TunnelClientListRequest lists clients by ClientId.
type TunnelClientListRequest struct {
	NodeID string `json:"nodeId,omitempty"` // only the clients that are logged in there
	Page
}

// TunnelClientListAnswer answers TunnelClientList.
type TunnelClientListAnswer struct {
	Clients []*TunnelClient `json:"clients"`
	Next    string          `json:"next,omitempty"`
}

// TunnelClientRotateRequest asks a client to replace its token. An offline client does so after its next login.
type TunnelClientRotateRequest struct {
	Client    string `json:"client"`
	OverlapMs int64  `json:"overlapMs,omitempty"` // how long the old token works after its replacement; at most 30 days
}

// TunnelClientPruneRequest deletes the clients that have no transfer and have been offline for a time.
type TunnelClientPruneRequest struct {
	OfflineMs int64 `json:"offlineMs"`
}

// TunnelClientPruneAnswer answers TunnelClientPrune.
type TunnelClientPruneAnswer struct {
	Deleted int `json:"deleted"`
}
