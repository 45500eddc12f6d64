package tunnel

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Requests from a client to a node.
const (
	Register     = "/client/register"
	Standby      = "/client/standby"
	Login        = "/client/login"
	TransferList = "/client/transfer/list"
	Listening    = "/client/listening"
)

// Calls from a node to a client.
const (
	Changed     = "/client/changed"
	TargetOut   = "/transfer/target/out"
	TargetCheck = "/transfer/target/check"
	Token       = "/client/token"
	Kick        = "/client/kick"
)

// NodeKey asks a node for the secret of plain connections. The caller is another node and shows its certificate.
const NodeKey = "/node/key"

// NodeFingerprint asks a node for the fingerprint of its own key, as text. The caller has checked the node's certificate of the fleet.
const NodeFingerprint = "/node/fingerprint"

// Terminal returns the metadata of a [Login] or a [Standby].
func Terminal(clientID string) wire.Meta {
	return wire.Meta{{Key: api.MetaTerminalID, Value: clientID}, {Key: api.MetaConnectionType, Value: wire.ConnectionCommand}}
}

// RegisterRequest asks for a new identity. The request may be empty.
type RegisterRequest struct {
	Name     string `json:"name,omitempty"`     // a label for operators
	EnrolKey string `json:"enrolKey,omitempty"` // the nodes' key, or a join token
}

// Identity is a client's credentials. ClientID and Token log in. TunnelID and AuthCode make the client a target.
type Identity struct {
	ClientID string `json:"clientId"`
	Token    string `json:"token"`
	TunnelID string `json:"tunnelId"`
	AuthCode string `json:"authCode"`
}

// LoginRequest proves a client's identity. Only the refusal [api.ErrUnauthenticated] is final.
type LoginRequest struct {
	ClientID string `json:"clientId"`
	Token    string `json:"token"`
	Version  string `json:"version,omitempty"` // of the client's program
	// Instance is random for each process, and Attempt rises with each login that the process sends.
	// The keepers use them to refuse a delayed login. Both are optional.
	Instance string `json:"instance,omitempty"`
	Attempt  uint64 `json:"attempt,omitempty"`
	// NamesListeners promises that the client copies the TerminalID of a [Demand] into its [Hello].
	NamesListeners bool `json:"namesListeners,omitempty"`
	// ChecksTargets promises that the client answers [TargetCheck].
	ChecksTargets bool `json:"checksTargets,omitempty"`
}

// LoginAnswer describes a committed login.
type LoginAnswer struct {
	ConnectionID string `json:"connectionId"`
	NodeID       string `json:"nodeId"`
	Epoch        uint64 `json:"epoch"`
	Key          []byte `json:"key"` // the secret of this login's stream connections
}

// Listing is everything that a client must know. Each listing replaces the previous one.
type Listing struct {
	Listens []Listen `json:"listens"`
	Targets int      `json:"targets"` // the number of transfers that end at this client
	Nodes   []Node   `json:"nodes"`
	// Authorities are the hashes of the fleet's CAs. A client that has pinned a CA follows them.
	Authorities []string `json:"authorities,omitempty"`
	// Leave asks the client to log in at another node. The current login works until then.
	Leave bool `json:"leave,omitempty"`
}

// Listen is a transfer that the client listens for.
type Listen struct {
	Transfer string `json:"transfer"`
	Type     string `json:"type"` // tcp, udp or socks5
	Address  string `json:"address"`
	Plain    bool   `json:"plain,omitempty"` // the streams travel without TLS
	// AllowFrom is for [ParseNetworks]. The node checks it too, so a client may ignore it.
	AllowFrom string `json:"allowFrom,omitempty"`
}

// Ports tells a node which ports have opened or failed since the login's last [Listening].
type Ports struct {
	Ports []Port `json:"ports"`
}

// Port is what became of a [Listen]. Either Bound or Error is set.
type Port struct {
	Transfer string `json:"transfer"`
	Type     string `json:"type"`
	Address  string `json:"address"`         // as the listing has it
	Bound    string `json:"bound,omitempty"` // the open port
	Error    string `json:"error,omitempty"`
}

// Node tells a client how to reach a node.
type Node struct {
	ID          string `json:"nodeId"`
	Address     string `json:"serviceAddr"`
	Fingerprint string `json:"fingerprint"`
	Available   bool   `json:"available,omitempty"` // online and not draining
}

// Demand asks a target for one more stream connection.
type Demand struct {
	Plain      bool   `json:"plain,omitempty"`
	TerminalID string `json:"terminalId,omitempty"` // of the listening client whose streams the connection will carry
}

// Targets is the body of [TargetCheck]. The answer has those addresses that the client will never dial.
// The empty address stands for the targets of a socks5 transfer.
type Targets struct {
	Addresses []string `json:"addresses"`
}

// NewToken replaces the client's token. The client keeps both tokens until a login with the new token succeeds.
type NewToken struct {
	Token    string `json:"token"`
	Replaces []byte `json:"replaces"` // the digest of the token that is valid now
}

// Goodbye says why a login has ended.
type Goodbye struct {
	Reason string `json:"reason"`
}

// Reasons of a [Goodbye].
const (
	Displaced = "displaced" // another process has logged in
	Kicked    = "kicked"    // an operator ended the login; the client may log in again
	Deleted   = "deleted"   // an operator deleted the client
	Expired   = "expired"   // the keepers declared the node dead; the client logs in again
)
