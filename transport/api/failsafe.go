package api

import (
	"slices"
	"strings"
)

// Requests between the machines of a host group that need no keeper (R18).
const (
	PromiseFailsafe = "PromiseFailsafe" // the primary's agent to a replica's
	BorrowLease     = "BorrowLease"     // a proxy to the primary's agent
)

// Peer is an agent that listens.
type Peer struct {
	Address string `json:"address"` // of its datasource
	Listen  string `json:"listen"`  // the agent's own host:port
}

// PromiseFailsafeRequest asks a replica's agent to accept no promotion for a
// while, so that the primary may stay writable without a keeper.
type PromiseFailsafeRequest struct {
	HostGroup string `json:"hostGroup"`
	Primary   string `json:"primary"` // address of the caller's datasource
	Stamp     Stamp  `json:"stamp"`   // highest that the caller has seen
	Round     uint64 `json:"round"`   // rises within an incarnation of the caller
	LeaseMS   int64  `json:"leaseMs"` // length of the requested failsafe lease

	Restart *Restart `json:"restart,omitempty"` // of a restarted primary, which the replica must compare with itself (R29)
	// Opened means that the switch of Stamp's generation made the caller's server the primary, and that it has been writable since.
	// Stamp then has the last step, whichever the caller has seen (R18g).
	Opened bool `json:"opened,omitempty"`
}

// PromiseFailsafeAnswer is a promise that the replica's agent has stored durably.
type PromiseFailsafeAnswer struct {
	Address   string `json:"address"` // of the replica
	Round     uint64 `json:"round"`   // copied from the request
	PromiseMS int64  `json:"promiseMs"`
	Compared  bool   `json:"compared,omitempty"` // the restarted primary has all that the replica received
}

// BorrowLeaseRequest asks the primary's agent for a lease. A proxy sends it when no keeper is reachable.
type BorrowLeaseRequest struct {
	HostGroup string `json:"hostGroup"`
	Stamp     Stamp  `json:"stamp"` // highest that the proxy has seen
}

// BorrowLeaseAnswer carries a lent lease together with its grant.
type BorrowLeaseAnswer struct {
	LeaseMS int64 `json:"leaseMs"` // counted from when the request was sent
	Grant   Grant `json:"grant"`
}

// PromiseAliveData is the data of a PromiseAlive answer.
type PromiseAliveData struct {
	WaitMS int64 `json:"waitMs"`
}

// JoinPeers encodes peers for storage as sorted, comma-separated "address=listen" pairs. It skips peers
// with an empty field, a comma or an equals sign.
func JoinPeers(peers []Peer) string {
	list := make([]string, 0, len(peers))
	for _, p := range peers {
		if p.Address != "" && p.Listen != "" && !strings.ContainsAny(p.Address+p.Listen, ",=") {
			list = append(list, p.Address+"="+p.Listen)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ",")
}

// SplitPeers reverses JoinPeers.
func SplitPeers(text string) []Peer {
	var peers []Peer
	for entry := range strings.SplitSeq(text, ",") {
		if address, listen, ok := strings.Cut(entry, "="); ok {
			peers = append(peers, Peer{Address: address, Listen: listen})
		}
	}
	return peers
}
