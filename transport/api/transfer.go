package api

import (
	"strings"
	"time"
)

// Requests from an operator to a keeper. Send the writes in a session.
const (
	TransferList   = "TransferList"   // TransferListRequest, TransferListAnswer
	TransferDelete = "TransferDelete" // TransferRequest, Written
	// TransferAdd (TransferAddRequest, Written with the id) adds a transfer. Unauthenticated means a wrong AuthCode.
	// RateLimited means that wrong AuthCodes have locked the target. Conflict means that the id or the listener is taken.
	TransferAdd = "TransferAdd"
)

// Kinds of transfers. A client listens for socks5, and every node for http and tls. Either may listen for tcp and udp.
const (
	TransferTCP    = "tcp"
	TransferUDP    = "udp"
	TransferSOCKS5 = "socks5"
	TransferHTTP   = "http" // by the Host header
	TransferTLS    = "tls"  // by the server name in the ClientHello
)

// TransferSpec is what an operator says about a transfer.
type TransferSpec struct {
	ID             string `json:"id"` // empty in TransferAdd: the keepers choose
	Kind           string `json:"kind"`
	ListenClientID string `json:"listenClientId,omitempty"` // empty: the nodes listen; TransferAdd also takes a TunnelId
	ListenAddr     string `json:"listenAddr"`               // IP:port; at the nodes :port, or a host name that may begin with "*."
	TargetTunnelID string `json:"targetTunnelId"`
	TargetAddr     string `json:"targetAddr,omitempty"` // host:port as the target client dials it; empty for socks5
	Plain          bool   `json:"plain,omitempty"`      // the streams travel without TLS

	// Keepers below VisitorRulesLevel would drop these two fields, so ask for their level first.
	AllowFrom     string `json:"allowFrom,omitempty"`     // the visitors' networks as CIDRs, with commas between them; empty: all
	ProxyProtocol int    `json:"proxyProtocol,omitempty"` // version of the header for the target, 1 or 2; 0: no header
}

// VisitorRulesLevel is the feature level of AllowFrom and ProxyProtocol.
const VisitorRulesLevel = 14

// OnNodePort reports whether every node opens a port for the transfer.
func (t TransferSpec) OnNodePort() bool {
	return t.ListenClientID == "" && (t.Kind == TransferTCP || t.Kind == TransferUDP)
}

// HasVisitorRules reports whether only a node that sets [DirectoryRequest.VisitorRules] may serve the transfer.
func (t TransferSpec) HasVisitorRules() bool { return t.AllowFrom != "" || t.ProxyProtocol != 0 }

// Transfer is a stored transfer. A transfer never changes, but its id is free again after its deletion.
type Transfer struct {
	TransferSpec
	ListenTunnelID string    `json:"listenTunnelId,omitempty"`
	TargetClientID string    `json:"targetClientId"`
	CreateTime     time.Time `json:"createTime"`
	Index          uint64    `json:"index"` // of the creation
}

// TransferAddRequest adds a transfer.
type TransferAddRequest struct {
	TransferSpec
	AuthCodeDigest []byte `json:"authCodeDigest"` // of the target's AuthCode
}

// TransferRequest names a transfer.
type TransferRequest struct {
	ID string `json:"id"`
}

// TransferListRequest lists transfers by id.
type TransferListRequest struct {
	Client string `json:"client,omitempty"` // ClientId or TunnelId of the listener or the target; empty: all
	Page
}

// TransferListAnswer answers TransferList.
type TransferListAnswer struct {
	Transfers []TransferView `json:"transfers"`
	Next      string         `json:"next,omitempty"`
}

// TransferView is a transfer with the nodes that own its clients. An offline client has no node.
type TransferView struct {
	Transfer
	ListenNodeID string `json:"listenNodeId,omitempty"`
	TargetNodeID string `json:"targetNodeId,omitempty"`
	By           string `json:"by"` // the operator who added the transfer
}

// CanonicalHost returns a host name as transfers store it: in lower case and without a final dot.
func CanonicalHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }
