package fsm

import (
	"bytes"
	"slices"
	"time"
)

// TrustLevel is the feature level of the roster.
const TrustLevel = 11

// The modes of trust, from the most lenient to the strictest.
const (
	TrustOpen   = "open"
	TrustMixed  = "mixed"
	TrustClosed = "closed"
)

var trustModes = []string{TrustOpen, TrustMixed, TrustClosed}

// JoinFileLife is how long the secrets of the first join files are valid after trust began.
const JoinFileLife = 24 * time.Hour

// Limits of the roster. Together with maxRevoked they keep it within one frame.
const (
	maxAuthorities   = 8
	maxAuthoritySize = 4096 // bytes of DER
	maxPlainNetworks = 256
	maxPlainBytes    = 16 << 10 // of all networks and prefixes
)

// Trust is the single row of the roster. With the revoked credentials, it is what each daemon stores.
type Trust struct {
	Fleet       string
	Version     uint64 // rises with each change that the daemons must learn
	Index       uint64 // of the last entry that changed this row or a credential
	Began       int64
	Mode        string
	Authorities [][]byte // certificates in DER; the last one signs
	Plain       PlainRule
	Replacing   int64 // when the last CA came, while older ones are trusted
}

// PlainRule lists the callers without a certificate that a closed fleet serves.
type PlainRule struct {
	Sections []PlainSections
	Zabbix   bool
}

// PlainSections lets one network use op 0. The leader checks the spelling.
type PlainSections struct {
	From     string
	Prefixes []string
}

// Equal reports whether both rules have the same entries in the same order.
func (p PlainRule) Equal(o PlainRule) bool {
	return p.Zabbix == o.Zabbix && slices.EqualFunc(p.Sections, o.Sections, func(a, b PlainSections) bool {
		return a.From == b.From && slices.Equal(a.Prefixes, b.Prefixes)
	})
}

// Trust returns the roster's row, or nil before trust has begun.
func (s *State) Trust() *Trust { return first[Trust](s.txn(), tableTrust, []byte{0}) }

// trust returns a copy of the roster's row.
func (t *txn) trust() (*Trust, *Refusal) {
	old := first[Trust](t.Txn, tableTrust, []byte{0})
	if old == nil {
		return nil, refuse(CodeNotReady, "trust has not begun: give every keeper the file zerokeeper.join of `zeroctl trust init`")
	}
	return new(*old), nil
}

// putTrust stores the row as a new version, which every daemon fetches.
func (t *txn) putTrust(row *Trust) {
	row.Version++
	t.touchTrust(row)
}

// touchTrust stores the row after a change that concerns only the keepers.
func (t *txn) touchTrust(row *Trust) {
	row.Index = t.index
	t.put(tableTrust, row)
}

func (r *Trust) check() *Refusal {
	size := 0
	for _, s := range r.Plain.Sections {
		size += len(s.From)
		for _, prefix := range s.Prefixes {
			size += len(prefix) + 1
		}
	}
	switch {
	case !validName(r.Fleet):
		return refuse(CodeBadRequest, "a fleet needs an id of 1 to %d bytes", maxName)
	case !slices.Contains(trustModes, r.Mode):
		return refuse(CodeBadRequest, "no mode %q: one of %v", r.Mode, trustModes)
	case len(r.Authorities) == 0 || len(r.Authorities) > maxAuthorities:
		return refuse(CodeBadRequest, "%d CAs: a fleet trusts 1 to %d", len(r.Authorities), maxAuthorities)
	case slices.ContainsFunc(r.Authorities, func(der []byte) bool { return len(der) == 0 || len(der) > maxAuthoritySize }):
		return refuse(CodeTooLarge, "a CA's certificate must have 1 to %d bytes", maxAuthoritySize)
	case len(r.Plain.Sections) > maxPlainNetworks || size > maxPlainBytes:
		return refuse(CodeTooLarge, "op 0 would be allowed for %d networks in %d bytes, at most %d in %d: use wider networks or shorter prefixes",
			len(r.Plain.Sections), size, maxPlainNetworks, maxPlainBytes)
	}
	return nil
}

// BeginTrust creates the roster from what the keepers found in their files.
type BeginTrust struct {
	Fleet       string
	Mode        string
	Authorities [][]byte
	Secrets     []RoleSecret
	Operators   []Credential // that were made with the join files

	Standing []SetStandingSecret `level:"18"`
}

// RoleSecret is the digest of the secret in one of the first join files.
type RoleSecret struct {
	Role, Digest string
	Node         bool // the proxies' secret also makes new nodes
}

func (*BeginTrust) commandType() Type { return typeBeginTrust }

func (c *BeginTrust) apply(t *txn) ([]byte, *Refusal) {
	if old, _ := t.trust(); old != nil {
		return nil, refuse(CodeConflict, "trust has begun already, as fleet %s", old.Fleet)
	}
	row := &Trust{Fleet: c.Fleet, Began: t.header.Time, Mode: c.Mode, Authorities: c.Authorities}
	if refusal := row.check(); refusal != nil {
		return nil, refusal
	}
	for _, s := range c.Secrets {
		if refusal := t.addJoinToken(&JoinToken{Digest: s.Digest, Role: s.Role, Node: s.Node, Expires: row.Began + int64(JoinFileLife)}); refusal != nil {
			return nil, refusal
		}
	}
	for _, s := range c.Standing {
		if refusal := s.add(t); refusal != nil {
			return nil, refusal
		}
	}
	for _, operator := range c.Operators {
		if refusal := operator.check(); refusal != nil {
			return nil, refusal
		}
		operator.Since = row.Began
		t.put(tableCredentials, &operator)
	}
	t.putTrust(row)
	return nil, nil
}

// SetTrust sets the mode and the plain rule, if the roster still has that version.
type SetTrust struct {
	Version uint64
	Mode    string
	Plain   PlainRule
}

func (*SetTrust) commandType() Type { return typeSetTrust }

func (c *SetTrust) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	switch {
	case refusal != nil:
		return nil, refusal
	case row.Mode == c.Mode && row.Plain.Equal(c.Plain):
		return nil, nil
	case row.Version != c.Version:
		return nil, refuse(CodeStaleGeneration, "the roster changed meanwhile, from version %d to %d: try again", c.Version, row.Version)
	}
	row.Mode, row.Plain = c.Mode, c.Plain
	if refusal := row.check(); refusal != nil {
		return nil, refusal
	}
	t.putTrust(row)
	return nil, nil
}

// MergeTrust takes back what the keepers forgot in a restore or with their disks, from a roster that a daemon stored.
// The leader has verified that a keeper sealed that roster. The mode never falls, and no revocation is undone.
type MergeTrust struct {
	Held    Trust
	Revoked []string // keys
}

func (*MergeTrust) commandType() Type { return typeMergeTrust }

func (c *MergeTrust) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	if refusal := c.Held.check(); refusal != nil {
		return nil, refusal
	}
	if c.Held.Fleet != row.Fleet {
		return nil, refuse(CodeForeignCluster, "the roster is of fleet %s, and this is fleet %s", c.Held.Fleet, row.Fleet)
	}
	before, changed := *row, false
	if c.Held.Version >= row.Version {
		row.Version, row.Authorities, row.Plain = c.Held.Version, c.Held.Authorities, c.Held.Plain
		row.Mode = trustModes[max(slices.Index(trustModes, row.Mode), slices.Index(trustModes, c.Held.Mode))]
		sameAdmission := c.Held.Mode == before.Mode && row.Plain.Equal(before.Plain)
		sameAuthorities := slices.EqualFunc(row.Authorities, before.Authorities, bytes.Equal)
		changed = c.Held.Version > before.Version || c.Held.Began != before.Began || !sameAdmission || !sameAuthorities || len(c.Revoked) != t.countRevoked()
	}
	// The tokens end as they would have in the rotation that the keepers forgot.
	if !bytes.Equal(before.Authorities[len(before.Authorities)-1], row.Authorities[len(row.Authorities)-1]) {
		t.obsoleteTokens()
	}
	if len(row.Authorities) == 1 {
		t.dropObsoleteTokens()
	}
	if c.Held.Began < row.Began {
		row.Began, changed = c.Held.Began, true
		t.endRoleSecrets(row.Began + int64(JoinFileLife))
	}
	for _, k := range c.Revoked {
		if !validName(k) {
			return nil, refuse(CodeBadRequest, "a revoked key needs 1 to %d bytes", maxName)
		}
		changed = t.revoke(Credential{Key: k, Adopted: true}) || changed
	}
	t.dropWithdrawn()
	if !changed {
		return nil, nil
	}
	t.putTrust(row)
	return nil, t.checkRevoked()
}
