package fsm

import (
	"cmp"
	"slices"
)

// Limits of the credentials.
const (
	maxCredentials = 32768
	maxRevoked     = 4096
	maxPrefixes    = 64 // of one client
)

// The roles whose credentials have rules of their own. They repeat those of transport/api.
const (
	roleProxy = "proxy"
	roleNode  = "node"
	roleAgent = "agent"
)

// Credential is a key that the roster knows, with the identity that its certificate gives it.
// A name may have several credentials. One that a merge revoked may have no name.
type Credential struct {
	Key        string // SHA-256 of the first public key, in hex; rotation keeps it
	Role       string
	Name       string
	Cluster    string // of a proxy
	Datasource string // of an agent
	Node       bool   // a proxy may also act as a node
	Prefixes   []string
	Issuer     string // hash of the CA that signed; empty: not known
	Member     string // the id of the keeper that last used the key
	Since      int64
	Expires    int64 // 0: never
	Revoked    int64 // 0: not revoked
	Adopted    bool  // the certificate was first seen on a link
	Linked     bool  // the daemon has moved its links to TLS

	Generation uint64 // how often the daemon has replaced its key
	Digest     string // of the key in use; empty for the first
	Rotated    int64  // when it confirmed that key
	Due        int64  // when it was asked for a new one; 0: it is not
	Ends       int64  // when its certificate from an own PKI expires; the key stays valid
	Obsolete   bool   // it was revoked before the newest CA came, and ends with the old ones

	By string // the operator who issued the certificate or its token; empty: not known

	Lapses bool `level:"18"` // a standing secret enrolled this proxy, and the row goes when the proxy is gone

	Accounts string `level:"21"` // a local proxy serves only these, with commas between them
}

// Valid reports whether the key is neither revoked nor expired at that time.
func (c *Credential) Valid(now int64) bool {
	return c.Revoked == 0 && (c.Expires == 0 || now < c.Expires)
}

func (c *Credential) sameName(o *Credential) bool {
	return c.Role == o.Role && c.Name == o.Name && c.Cluster == o.Cluster
}

func (c *Credential) sameIdentity(o *Credential) bool {
	return c.sameName(o) && c.Datasource == o.Datasource && c.Accounts == o.Accounts && slices.Equal(c.Prefixes, o.Prefixes)
}

// rivals reports whether two keys could speak for one name or one datasource.
func (c *Credential) rivals(o *Credential) bool {
	sameDatasource := c.Datasource != "" && c.Datasource == o.Datasource
	sameNode := c.isNode() && o.isNode() && c.Name == o.Name
	return c.sameName(o) || sameDatasource || sameNode
}

func (c *Credential) isNode() bool { return c.Node || c.Role == roleNode }

func (c *Credential) check() *Refusal {
	switch {
	case !validName(c.Key, c.Role, c.Name) || max(len(c.Cluster), len(c.Datasource), len(c.Issuer), len(c.Member)) > maxName:
		return refuse(CodeBadRequest, "an identity needs a key, a role and a name of 1 to %d bytes each", maxName)
	case len(c.Prefixes) > maxPrefixes || slices.ContainsFunc(c.Prefixes, func(p string) bool { return len(p) > maxName }):
		return refuse(CodeTooLarge, "a client may have %d prefixes of at most %d bytes", maxPrefixes, maxName)
	}
	return nil
}

// Credentials are the keys that the roster knows, by key.
func (s *State) Credentials() []*Credential { return all[Credential](s.txn(), tableCredentials, nil) }

// Credential is one key, nil when unknown.
func (s *State) Credential(k string) *Credential {
	return first[Credential](s.txn(), tableCredentials, key(k))
}

func (t *txn) credential(k string) *Credential {
	return first[Credential](t.Txn, tableCredentials, key(k))
}

// rivalsOf lists the other valid keys that speak for c's name or datasource.
func (t *txn) rivalsOf(c *Credential) []*Credential {
	return slices.DeleteFunc(all[Credential](t.Txn, tableCredentials, nil), func(o *Credential) bool {
		return o.Key == c.Key || !o.Valid(t.header.Time) || !c.rivals(o)
	})
}

// revoke revokes c's key, and stores c if the key is unknown. It reports a change, after which the caller raises the
// roster's version and calls checkRevoked.
func (t *txn) revoke(c Credential) bool {
	if old := t.credential(c.Key); old != nil {
		if old.Revoked != 0 {
			return false
		}
		c = *old
	}
	c.Since, c.Revoked = cmp.Or(c.Since, t.header.Time), max(t.header.Time, 1)
	t.put(tableCredentials, &c)
	return true
}

func (t *txn) countRevoked() (n int) {
	each(t.Txn, tableCredentials, nil, func(c *Credential) bool {
		if c.Revoked != 0 {
			n++
		}
		return true
	})
	return n
}

func (t *txn) checkRevoked() *Refusal {
	if t.countRevoked() > maxRevoked {
		return refuse(CodeRateLimited, "%d keys are revoked, which is the limit: `zeroctl trust rotate-ca` ends them with their CA", maxRevoked)
	}
	return nil
}

// addCredential stores a key, and revokes those that it replaces.
func (t *txn) addCredential(row *Trust, c Credential, replaced []*Credential) *Refusal {
	if c.Lapses && c.Adopted {
		return refuse(CodeConflict, "the key of proxy %s has lapsed: the proxy enrols again by itself", c.Name)
	}
	if t.credential(c.Key) == nil && t.count(tableCredentials, maxCredentials) >= maxCredentials {
		return refuse(CodeRateLimited, "the roster has %d keys, which is the limit", maxCredentials)
	}
	c.Since, c.Revoked = t.header.Time, 0
	t.put(tableCredentials, &c)
	if len(replaced) == 0 {
		t.touchTrust(row)
		return nil
	}
	for _, old := range replaced {
		t.revoke(*old)
	}
	t.putTrust(row)
	return t.checkRevoked()
}

// knownKey refuses a key that is revoked, or that belongs to another identity. It reports whether the roster has the key.
func (t *txn) knownKey(c *Credential) (bool, *Refusal) {
	switch old := t.credential(c.Key); {
	case old == nil:
		return false, nil
	case old.Revoked != 0:
		return true, refuse(CodeRevoked, "the key is revoked: a daemon tries a new one by itself, and a person gets one with `zeroctl trust request`")
	case !old.sameIdentity(c):
		return true, refuse(CodeConflict, "the key belongs to %s %s, with other details: each identity needs a key of its own", old.Role, old.Name)
	}
	return true, nil
}

// IssueCredential records a certificate that an operator asked for.
type IssueCredential struct {
	Credential Credential
	Replace    bool   // revoke the name's other keys
	Caller     string // the key of the operator, who may renew its own name, and is never replaced
}

func (*IssueCredential) commandType() Type { return typeIssueCredential }

func (c *IssueCredential) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal = cmp.Or(refusal, c.Credential.check()); refusal != nil {
		return nil, refusal
	}
	again, refusal := t.knownKey(&c.Credential)
	if refusal != nil {
		return nil, refusal
	}
	rivals := t.rivalsOf(&c.Credential)
	others := slices.DeleteFunc(slices.Clone(rivals), func(o *Credential) bool { return o.Key == c.Caller })
	switch {
	case c.Replace:
		return nil, t.addCredential(row, c.Credential, others)
	case len(rivals) > 0 && len(others) == len(rivals) && !again:
		return nil, refuse(CodeConflict, "%s %s exists: choose another name, or revoke its keys with --replace", c.Credential.Role, c.Credential.Name)
	}
	return nil, t.addCredential(row, c.Credential, nil)
}

// AdoptCredential records a key whose certificate a keeper has verified on a link. For a known key it adds Member, Linked and Expires.
type AdoptCredential struct {
	Credential Credential
}

func (*AdoptCredential) commandType() Type { return typeAdoptCredential }

// Recorded reports whether the command would change nothing.
func (c *AdoptCredential) Recorded(s *State) bool {
	old := s.Credential(c.Credential.Key)
	return old != nil && !c.completes(old)
}

// completes reports whether the command knows more of a valid key than its row does.
func (c *AdoptCredential) completes(old *Credential) bool {
	seen := &c.Credential
	if old.Revoked != 0 || !old.sameName(seen) {
		return false
	}
	otherMember := seen.Member != "" && seen.Member != old.Member
	newlyLinked := seen.Linked && !old.Linked
	return otherMember || newlyLinked || seen.Expires > old.Expires
}

func (c *AdoptCredential) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal = cmp.Or(refusal, c.Credential.check()); refusal != nil {
		return nil, refusal
	}
	seen := c.Credential
	old := t.credential(seen.Key)
	if old == nil {
		seen.Adopted = true
		return nil, t.addCredential(row, seen, nil)
	}
	if c.completes(old) {
		known := *old
		known.Member, known.Linked, known.Expires = cmp.Or(seen.Member, old.Member), old.Linked || seen.Linked, max(old.Expires, seen.Expires)
		t.put(tableCredentials, &known)
		t.touchTrust(row)
	}
	return nil, nil
}

// RevokeCredentials revokes keys for good, and withdraws join tokens. The leader has chosen both.
type RevokeCredentials struct {
	Credentials []Credential // of a known key, only Key counts
	Tokens      []string     // digests
	// Bars says that one of the keys stands for a whole name. It writes nothing, and waits for keepers that obey such a key.
	Bars bool `level:"15"`
}

func (*RevokeCredentials) commandType() Type { return typeRevokeCredentials }

func (c *RevokeCredentials) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	changed := false
	for _, digest := range c.Tokens {
		if token := t.token(digest); token != nil {
			changed = token.withdraw(t) || changed
		}
	}
	for _, credential := range c.Credentials {
		if t.credential(credential.Key) == nil {
			if refusal := credential.check(); refusal != nil {
				return nil, refusal
			}
		}
		changed = t.revoke(credential) || changed
	}
	if changed {
		t.putTrust(row)
	}
	return nil, t.checkRevoked()
}
