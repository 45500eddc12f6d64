package fsm

import (
	"cmp"
	"fmt"
)

const (
	maxTransfers = 20000
	maxListens   = 128 // of one client
)

// Transfer connects a listener to an address that a tunnel client dials.
type Transfer struct {
	ID           string
	Kind         string
	ListenClient string // empty: every node listens
	ListenTunnel string
	ListenAddr   string
	Claim        string // what the listener occupies at ListenClient or at the nodes; empty: nothing
	TargetClient string
	TargetTunnel string
	TargetAddr   string
	Plain        bool
	Created      int64
	Index        uint64
	By           string

	AllowFrom     string `level:"14"` // the visitors' networks, with commas between them; empty: all
	ProxyProtocol int    `level:"14"` // version of the header for the target; 0: none
}

// Involves reports whether a client is the listener or the target.
func (t *Transfer) Involves(client string) bool {
	return t.ListenClient == client || t.TargetClient == client
}

// Transfers are the transfers, by id.
func (s *State) Transfers() []*Transfer { return all[Transfer](s.txn(), tableTransfers, nil) }

// Transfer is one transfer, nil when unknown.
func (s *State) Transfer(id string) *Transfer {
	return first[Transfer](s.txn(), tableTransfers, key(id))
}

// AddTransfer adds a transfer, and the result's data is its id. A wrong AuthCode gives empty data and
// no refusal, because a refusal could not count the guess.
type AddTransfer struct {
	ID         string // empty: derived from the log index
	Kind       string
	Listener   string // ID or TunnelID; empty: every node listens
	ListenAddr string
	Claim      string
	Target     string // ID or TunnelID
	TargetAddr string
	AuthCode   []byte // digest
	Plain      bool
	By         string

	AllowFrom     string `level:"14"`
	ProxyProtocol int    `level:"14"`
}

func (*AddTransfer) commandType() Type { return typeAddTransfer }

func (c *AddTransfer) apply(t *txn) ([]byte, *Refusal) {
	target, refusal := t.unlocked(c.Target)
	if refusal != nil {
		return nil, refusal
	}
	row := &Transfer{
		ID: cmp.Or(c.ID, fmt.Sprint(c.Kind, "-", t.index)), Kind: c.Kind, ListenAddr: c.ListenAddr, Claim: c.Claim,
		TargetClient: target.ID, TargetTunnel: target.TunnelID, TargetAddr: c.TargetAddr, Plain: c.Plain, Created: t.header.Time, Index: t.index, By: c.By,
		AllowFrom: c.AllowFrom, ProxyProtocol: c.ProxyProtocol,
	}
	if c.Listener != "" {
		listener, refusal := t.client(c.Listener)
		if refusal != nil {
			return nil, refusal
		}
		row.ListenClient, row.ListenTunnel = listener.ID, listener.TunnelID
	}
	if refusal := t.roomForTransfer(row); refusal != nil {
		return nil, refusal
	}
	if !t.guess(target, c.AuthCode) {
		return nil, nil
	}
	t.put(tableTransfers, row)
	return []byte(row.ID), nil
}

// roomForTransfer checks the limits, and that the id and the listener are free.
func (t *txn) roomForTransfer(row *Transfer) *Refusal {
	// A session stores the refusal, so every version must name the same conflict: that of the lower id.
	switch other := t.claimant(row); {
	case first[Transfer](t.Txn, tableTransfers, key(row.ID)) != nil && (other == nil || row.ID <= other.ID):
		return refuse(CodeConflict, "transfer %s exists: delete it first, or choose another name", row.ID)
	case other != nil:
		return refuse(CodeConflict, "transfer %s already listens on %s", other.ID, other.ListenAddr)
	case row.ListenClient != "" && len(allBy[Transfer](t.Txn, tableTransfers, byListener, key(row.ListenClient))) >= maxListens:
		return refuse(CodeRateLimited, "client %s listens for %d transfers, which is the limit: delete one first", row.ListenClient, maxListens)
	case t.transfers >= maxTransfers:
		return refuse(CodeRateLimited, "%d transfers exist, which is the limit: delete one first", maxTransfers)
	}
	return nil
}

// DeleteTransfer deletes a transfer.
type DeleteTransfer struct {
	ID string
}

func (*DeleteTransfer) commandType() Type { return typeDeleteTransfer }

func (c *DeleteTransfer) apply(t *txn) ([]byte, *Refusal) {
	row := first[Transfer](t.Txn, tableTransfers, key(c.ID))
	if row == nil {
		return nil, refuse(CodeKeyMissing, "no transfer %q: `zeroctl transfer list` shows them", c.ID)
	}
	t.drop(tableTransfers, row)
	return nil, nil
}
