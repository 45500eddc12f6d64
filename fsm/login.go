package fsm

import "strconv"

// maxAttempts is how many processes of one client are remembered.
const maxAttempts = 4

// Reasons for the end of a login.
const (
	EndedClosed   = "closed"
	EndedKicked   = "kicked"
	EndedNodeGone = "node gone"
)

// Login says which node owns a tunnel client.
type Login struct {
	NodeID       string
	ConnectionID string
	Epoch        uint64 // the login's log index
	Instance     string // the client's process
	RemoteAddr   string
	Version      string
}

// Attempt is the last accepted login of one process.
type Attempt struct {
	Instance string
	Number   uint64
}

// Online reports whether the client is logged in.
func (c *Client) Online() bool { return c.Login.Epoch != 0 }

func (c *Client) holds(connectionID string) bool {
	return c != nil && c.Online() && c.Login.ConnectionID == connectionID
}

func (c *Client) admits(token []byte, now int64) bool {
	return c != nil && (sameDigest(c.Token, token) || sameDigest(c.OldToken, token) && now < c.OldTokenUntil)
}

// noteAttempt records an attempt, unless its process has made a later one.
func (c *Client) noteAttempt(a Attempt) bool {
	attempts := []Attempt{a}
	for _, old := range c.Attempts {
		if old.Instance != a.Instance {
			attempts = append(attempts, old)
		} else if old.Number >= a.Number {
			return false
		}
	}
	c.Attempts = attempts[:min(len(attempts), maxAttempts)]
	return true
}

func (t *txn) endLogin(c Client, why string) {
	c.Login, c.Ended, c.Since = Login{}, why, t.header.Time
	t.put(tableClients, &c)
}

// LoginClient makes a node the client's owner, whoever owned the client before. The result's data is the
// login's epoch in decimal.
type LoginClient struct {
	ID             string
	Token          []byte
	Login          Login  // without its Epoch
	NodeConnection string // the node's registration
	Attempt        uint64 // orders the logins of Login.Instance, if that is set
}

func (*LoginClient) commandType() Type { return typeLoginClient }

func (c *LoginClient) rows(dst []uint64) []uint64 { return append(dst, rowHash(tableClients, c.ID)) }

func (c *LoginClient) apply(t *txn) ([]byte, *Refusal) {
	old := first[Client](t.Txn, tableClients, key(c.ID))
	switch {
	case !t.registered(c.Login.NodeID, c.NodeConnection):
		return nil, refuse(CodeStaleGeneration, "the registration of node %s has ended", c.Login.NodeID)
	case !old.admits(c.Token, t.header.Time):
		return nil, refuse(CodeUnauthenticated, "client %s is unknown, or its token is wrong", c.ID)
	case old.holds(c.Login.ConnectionID) && old.Login.NodeID == c.Login.NodeID:
		return strconv.AppendUint(nil, old.Login.Epoch, 10), nil
	}
	client := *old
	if c.Login.Instance != "" && !client.noteAttempt(Attempt{c.Login.Instance, c.Attempt}) {
		return nil, refuse(CodeConflict, "client %s has logged in since it sent this login", c.ID)
	}
	client.Login, client.Ended, client.Since = c.Login, "", t.header.Time
	client.Login.Epoch = t.index
	t.put(tableClients, &client)
	return strconv.AppendUint(nil, t.index, 10), nil
}

// LogoutClient ends one login. A later login is left unchanged.
type LogoutClient struct {
	ID           string
	ConnectionID string
}

func (*LogoutClient) commandType() Type { return typeLogoutClient }

func (c *LogoutClient) rows(dst []uint64) []uint64 { return append(dst, rowHash(tableClients, c.ID)) }

func (c *LogoutClient) apply(t *txn) ([]byte, *Refusal) {
	if client := first[Client](t.Txn, tableClients, key(c.ID)); client.holds(c.ConnectionID) {
		t.endLogin(*client, EndedClosed)
	}
	return nil, nil
}

// KickClient ends a client's current login. The client may log in again.
type KickClient struct {
	Client string // ID or TunnelID
}

func (*KickClient) commandType() Type { return typeKickClient }

func (c *KickClient) apply(t *txn) ([]byte, *Refusal) {
	client, refusal := t.client(c.Client)
	if refusal != nil {
		return nil, refusal
	}
	if !client.Online() {
		return nil, refuse(CodeConflict, "client %s is not logged in", c.Client)
	}
	t.endLogin(*client, EndedKicked)
	return nil, nil
}
