package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// KeyLife is how long a daemon uses one key.
const KeyLife = 90 * 24 * time.Hour

const (
	maxRotating   = 2048 // daemons whose keys the roster names; with maxRevoked it fits one frame
	maxOverlapped = 4    // CAs at once; a handshake shows a certificate from each
)

// Daemon reports whether the key belongs to a program that replaces it by itself.
func (c *Credential) Daemon() bool {
	return slices.Contains([]string{"keeper", roleProxy, roleNode, roleAgent}, c.Role)
}

// Aged reports whether a daemon has used its key for KeyLife. A date far ahead comes from a wrong clock, and counts too.
func (c *Credential) Aged(now int64) bool {
	return time.Duration(now-cmp.Or(c.Rotated, c.Since)).Abs() >= KeyLife
}

// ConfirmKey records the key and the CA that an identity has proved and stored. From then on its earlier keys are refused.
type ConfirmKey struct {
	Credential Credential
}

func (*ConfirmKey) commandType() Type { return typeConfirmKey }

// Recorded reports whether the command would change nothing.
func (c *ConfirmKey) Recorded(s *State) bool {
	old, seen := s.Credential(c.Credential.Key), &c.Credential
	if old == nil || old.Revoked != 0 || !old.sameName(seen) {
		return false
	}
	sameKey := old.Generation == seen.Generation && old.Digest == seen.Digest
	certificateKnown := old.Issuer == seen.Issuer && old.Expires >= seen.Expires && old.Ends == seen.Ends
	return sameKey && certificateKnown
}

func (c *ConfirmKey) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	seen := c.Credential
	if refusal = cmp.Or(refusal, seen.check()); refusal != nil {
		return nil, refusal
	}
	if len(seen.Digest) > maxName {
		return nil, refuse(CodeBadRequest, "a key's digest has at most %d bytes", maxName)
	}
	if t.credential(seen.Key) == nil { // after a restore, or from an own PKI
		first := seen
		first.Adopted, first.Generation, first.Digest, first.Due = true, 0, "", 0
		if refusal := t.addCredential(row, first, nil); refusal != nil {
			return nil, refusal
		}
		row = new(*row)
	}
	known := *t.credential(seen.Key)
	switch {
	case known.Revoked != 0:
		return nil, refuse(CodeRevoked, "%s %s is revoked", seen.Role, seen.Name)
	case !known.sameName(&seen):
		return nil, refuse(CodeConflict, "the key belongs to %s %s: each identity needs a key of its own", known.Role, known.Name)
	case seen.Generation < known.Generation || seen.Generation == known.Generation && seen.Digest != known.Digest:
		return nil, refuse(CodeRevoked, "%s %s has confirmed another key: if two hosts share this identity, revoke it", seen.Role, seen.Name)
	}
	known.Issuer, known.Expires, known.Ends = seen.Issuer, max(known.Expires, seen.Expires), seen.Ends
	if seen.Generation == known.Generation {
		t.put(tableCredentials, &known)
		t.touchTrust(row)
		return nil, nil
	}
	known.Generation, known.Digest, known.Rotated, known.Due = seen.Generation, seen.Digest, t.header.Time, 0
	t.put(tableCredentials, &known)
	t.putTrust(row)
	return nil, nil
}

// RotateKeys asks daemons to replace their keys. An empty role or name matches all.
type RotateKeys struct {
	Role, Name string
	OnlyAged   bool
}

func (*RotateKeys) commandType() Type { return typeRotateKeys }

func (c *RotateKeys) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	if len(row.Authorities) > 1 {
		return nil, refuse(CodeConflict, "keys stay while the CA is replaced: `zeroctl trust rotation` shows who is missing")
	}
	var matched, named int
	var asked []*Credential
	for _, old := range all[Credential](t.Txn, tableCredentials, nil) {
		if !old.Daemon() || !old.Valid(t.header.Time) {
			continue
		}
		matches := cmp.Or(c.Role, old.Role) == old.Role && cmp.Or(c.Name, old.Name) == old.Name && (!c.OnlyAged || old.Aged(t.header.Time))
		if matches {
			matched++
		}
		if matches && old.Due == 0 {
			asked = append(asked, old)
		}
		if matches || old.Due != 0 || old.Generation > 0 {
			named++
		}
	}
	switch {
	case matched == 0 && !c.OnlyAged:
		return nil, refuse(CodeKeyMissing, "no enrolled daemon has that role and name: `zeroctl trust list` shows them")
	case len(asked) == 0:
		return nil, nil
	case named > maxRotating:
		return nil, refuse(CodeRateLimited, "%d daemons would have rotated keys, and the limit is %d: revoke those that are gone", named, maxRotating)
	}
	for _, old := range asked {
		due := *old
		due.Due = max(t.header.Time, 1)
		t.put(tableCredentials, &due)
	}
	t.putTrust(row)
	return nil, nil
}

// AddAuthority trusts a further CA, which signs from now on. Its key stays outside the log.
type AddAuthority struct {
	Certificate []byte
	Caller      Credential // the operator, for whom the retirement must wait too
}

func (*AddAuthority) commandType() Type { return typeAddAuthority }

func (c *AddAuthority) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	if refusal = cmp.Or(refusal, c.Caller.check()); refusal != nil {
		return nil, refusal
	}
	switch at := slices.IndexFunc(row.Authorities, func(der []byte) bool { return bytes.Equal(der, c.Certificate) }); {
	case at == len(row.Authorities)-1:
		return nil, nil
	case at >= 0:
		return nil, refuse(CodeConflict, "a later CA is replacing this one")
	case len(row.Authorities) >= maxOverlapped:
		return nil, refuse(CodeConflict, "%d CAs are trusted, which is the limit: `zeroctl trust rotation` shows for whom the old ones stay", maxOverlapped)
	}
	row.Authorities, row.Replacing = append(slices.Clone(row.Authorities), c.Certificate), t.header.Time
	if refusal := row.check(); refusal != nil {
		return nil, refusal
	}
	if t.credential(c.Caller.Key) == nil {
		caller := c.Caller
		caller.Adopted = true
		if refusal := t.addCredential(new(*row), caller, nil); refusal != nil {
			return nil, refusal
		}
	}
	for _, old := range all[Credential](t.Txn, tableCredentials, nil) {
		if old.Revoked != 0 && !old.Obsolete {
			obsolete := *old
			obsolete.Obsolete = true
			t.put(tableCredentials, &obsolete)
		}
	}
	t.obsoleteTokens()
	t.putTrust(row)
	return nil, nil
}

// RetireAuthorities trusts only the newest CA, if every valid identity has confirmed it. The old CAs' revocations and join secrets end with them.
type RetireAuthorities struct {
	Certificate []byte // of the CA that stays
	Hash        string // of that certificate
}

func (*RetireAuthorities) commandType() Type { return typeRetireAuthorities }

func (c *RetireAuthorities) apply(t *txn) ([]byte, *Refusal) {
	row, refusal := t.trust()
	switch {
	case refusal != nil:
		return nil, refusal
	case !bytes.Equal(row.Authorities[len(row.Authorities)-1], c.Certificate):
		return nil, refuse(CodeConflict, "another CA signs now")
	case len(row.Authorities) == 1:
		return nil, nil
	}
	credentials := all[Credential](t.Txn, tableCredentials, nil)
	for _, old := range credentials {
		if old.Valid(t.header.Time) && old.Issuer != c.Hash {
			return nil, refuse(CodeNotReady, "%s %s has not confirmed the new CA", old.Role, old.Name)
		}
	}
	for _, old := range credentials {
		if old.Obsolete {
			t.drop(tableCredentials, old)
		}
	}
	t.dropObsoleteTokens()
	row.Authorities, row.Replacing = [][]byte{c.Certificate}, 0
	t.putTrust(row)
	return nil, nil
}

// dropObsoleteTokens ends the tokens of the CAs that retire.
func (t *txn) dropObsoleteTokens() {
	for _, j := range all[JoinToken](t.Txn, tableJoinTokens, nil) {
		if j.Obsolete {
			t.drop(tableJoinTokens, j)
		}
	}
}
