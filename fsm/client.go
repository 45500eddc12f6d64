package fsm

import "strconv"

// MaxClients is how many tunnel clients can be registered.
const MaxClients = 20000

// Client is a tunnel client. Its secrets are stored as digests.
type Client struct {
	ID       string
	TunnelID string
	Name     string
	Created  int64

	Token         []byte
	OldToken      []byte
	OldTokenUntil int64
	Rotating      bool  // the client must replace its token
	Overlap       int64 // of the pending rotation
	Rotated       int64

	AuthCode    []byte
	Guesses     int // wrong AuthCodes since the last right one
	LockedUntil int64

	Login    Login     // zero: offline
	Ended    string    // why the client is offline
	Since    int64     // of the login, or of being offline
	Attempts []Attempt // of the processes that logged in last, newest first
}

// tunnelID finds a client by its TunnelID.
type tunnelID struct {
	ID     string
	Client string
}

// Clients are the tunnel clients, by id.
func (s *State) Clients() []*Client { return all[Client](s.txn(), tableClients, nil) }

// ClientCount is how many tunnel clients there are.
func (s *State) ClientCount() int { return s.meta().Clients }

// Client is one tunnel client, nil when unknown.
func (s *State) Client(id string) *Client { return first[Client](s.txn(), tableClients, key(id)) }

// FindClient is the client with that ID or TunnelID.
func (s *State) FindClient(id string) (*Client, *Refusal) { return (&txn{Txn: s.txn()}).client(id) }

// client returns a shallow copy of the client with that ID or TunnelID.
func (t *txn) client(id string) (*Client, *Refusal) {
	if alias := first[tunnelID](t.Txn, tableTunnelIDs, key(id)); alias != nil {
		id = alias.Client
	}
	old := first[Client](t.Txn, tableClients, key(id))
	if old == nil {
		return nil, refuse(CodeKeyMissing, "no client has the ClientId or TunnelId %q: `zeroctl client list` shows them", id)
	}
	return new(*old), nil
}

// countClients keeps the number of clients in the state, so that the bound costs no scan.
func (t *txn) countClients(change int) {
	m := t.meta()
	m.Clients += change
	t.put(tableMeta, &m)
}

func (t *txn) dropClient(c *Client) {
	t.drop(tableClients, c)
	t.drop(tableTunnelIDs, &tunnelID{ID: c.TunnelID})
	t.countClients(-1)
}

// RegisterClient creates a client. IDs and TunnelIDs share one namespace, so that either names the client.
type RegisterClient struct {
	ID       string
	TunnelID string
	Name     string
	Token    []byte
	AuthCode []byte
	Join     string `level:"11"` // digest of a join token, which the client spends and is named after
}

func (*RegisterClient) commandType() Type { return typeRegisterClient }

func (c *RegisterClient) rows(dst []uint64) []uint64 {
	if c.Join != "" {
		dst = append(dst, rowHash(tableJoinTokens, c.Join))
	}
	return append(dst, rowHash(tableClients, c.ID))
}

func (c *RegisterClient) apply(t *txn) ([]byte, *Refusal) {
	for _, id := range []string{c.ID, c.TunnelID} {
		if _, missing := t.client(id); missing == nil {
			return nil, refuse(CodeConflict, "another client has the id %s", id)
		}
	}
	if t.meta().Clients >= MaxClients {
		return nil, refuse(CodeRateLimited, "%d clients are registered, which is the limit: `zeroctl client prune` deletes unused ones", MaxClients)
	}
	name := c.Name
	if c.Join != "" {
		j, refusal := t.spendTunnelToken(c.Join, c.ID)
		if refusal != nil {
			return nil, refusal
		}
		name = j.Name
	}
	t.put(tableClients, &Client{ID: c.ID, TunnelID: c.TunnelID, Name: name, Token: c.Token, AuthCode: c.AuthCode, Created: t.header.Time, Since: t.header.Time})
	t.put(tableTunnelIDs, &tunnelID{ID: c.TunnelID, Client: c.ID})
	t.countClients(1)
	return nil, nil
}

// roleTunnel is the role of a tunnel client's join token.
const roleTunnel = "tunnel"

func (t *txn) spendTunnelToken(digest, clientID string) (*JoinToken, *Refusal) {
	j, why := t.token(digest), ""
	switch {
	case j == nil:
		why = "the keepers do not know the join token, or it was withdrawn"
	case j.Role != roleTunnel:
		why = "the join token is for the role " + j.Role
	case j.UsedBy != "":
		why = "the join token was used already"
	case !j.Usable(t.header.Time):
		why = "the join token has expired"
	default:
		used := *j
		used.UsedBy = clientID
		t.put(tableJoinTokens, &used)
		return j, nil
	}
	return nil, refuse(CodeBadJoinToken, "%s: get a new one with `zeroctl trust token tunnel NAME`", why)
}

// DeleteClient deletes a client with its login and its transfers.
type DeleteClient struct {
	Client string // ID or TunnelID
}

func (*DeleteClient) commandType() Type { return typeDeleteClient }

func (c *DeleteClient) apply(t *txn) ([]byte, *Refusal) {
	client, refusal := t.client(c.Client)
	if refusal != nil {
		return nil, refusal
	}
	for _, transfer := range t.transfersOf(client.ID) {
		t.drop(tableTransfers, transfer)
	}
	t.dropClient(client)
	return nil, nil
}

// PruneClients deletes the clients that have no transfer and have been offline for a duration. The
// result's data is their number in decimal.
type PruneClients struct {
	Offline int64
}

func (*PruneClients) commandType() Type { return typePruneClients }

func (c *PruneClients) apply(t *txn) ([]byte, *Refusal) {
	used := map[string]bool{}
	for _, transfer := range all[Transfer](t.Txn, tableTransfers, nil) {
		used[transfer.ListenClient], used[transfer.TargetClient] = true, true
	}
	deleted := 0
	for _, client := range all[Client](t.Txn, tableClients, nil) {
		if !used[client.ID] && !client.Online() && t.header.Time-client.Since >= c.Offline {
			t.dropClient(client)
			deleted++
		}
	}
	return []byte(strconv.Itoa(deleted)), nil
}

// RotateClientToken asks a client to replace its token. The token stays valid until the client has done so.
type RotateClientToken struct {
	Client  string // ID or TunnelID
	Overlap int64  // how long the token stays valid after its replacement
}

func (*RotateClientToken) commandType() Type { return typeRotateClientToken }

func (c *RotateClientToken) apply(t *txn) ([]byte, *Refusal) {
	client, refusal := t.client(c.Client)
	if refusal != nil {
		return nil, refusal
	}
	client.Rotating, client.Overlap = true, c.Overlap
	t.put(tableClients, client)
	return nil, nil
}

// SetClientToken completes a rotation. Only the current login may do so.
type SetClientToken struct {
	ID           string
	ConnectionID string
	Token        []byte
}

func (*SetClientToken) commandType() Type { return typeSetClientToken }

func (c *SetClientToken) apply(t *txn) ([]byte, *Refusal) {
	client, refusal := t.client(c.ID)
	switch {
	case refusal != nil:
		return nil, refusal
	case sameDigest(client.Token, c.Token):
		return nil, nil
	case !client.holds(c.ConnectionID):
		return nil, refuse(CodeConflict, "this login of client %s has ended", c.ID)
	case !client.Rotating:
		return nil, refuse(CodeConflict, "client %s has no pending rotation", c.ID)
	}
	client.OldToken, client.OldTokenUntil = nil, 0
	if client.Overlap > 0 { // without an overlap, no slow clock may revive the old token
		client.OldToken, client.OldTokenUntil = client.Token, t.header.Time+client.Overlap
	}
	client.Token, client.Rotating, client.Overlap, client.Rotated = c.Token, false, 0, t.header.Time
	t.put(tableClients, client)
	return nil, nil
}
