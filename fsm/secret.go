package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
)

// Limits of the secrets.
const (
	maxSecrets    = 4096
	maxSealedSize = 9 << 10
)

// Secret is a password that the leader has encrypted with a key derived from a CA's. That key never enters the log.
type Secret struct {
	Name      string
	Cluster   string // its proxies may read the secret
	WhileUsed bool   // the leader deletes it once no stored configuration names it
	Authority string // hash of the CA
	Sealed    []byte
	Created   int64
}

// Secrets returns a state's secrets by name.
func Secrets(s *State) []*Secret { return all[Secret](s.txn(), tableSecrets, nil) }

// SecretNamed returns one secret, or nil.
func SecretNamed(s *State, name string) *Secret {
	return first[Secret](s.txn(), tableSecrets, key(name))
}

// PutSecret stores a secret whose name is free, or replaces the one that Reseals identifies. Otherwise it changes nothing.
type PutSecret struct {
	Secret  Secret
	Reseals []byte // the stored secret's Sealed; empty for a new one
}

func (*PutSecret) commandType() Type { return typePutSecret }

func (c *PutSecret) apply(t *txn) ([]byte, *Refusal) {
	roster, refusal := t.trust()
	if refusal != nil {
		return nil, refusal
	}
	s, signer := c.Secret, sha256.Sum256(roster.Authorities[len(roster.Authorities)-1])
	switch old := first[Secret](t.Txn, tableSecrets, key(s.Name)); {
	case !validName(s.Name) || len(s.Cluster) > maxName || len(s.Sealed) == 0 || len(s.Sealed) > maxSealedSize:
		return nil, refuse(CodeBadRequest, "a secret needs a name of 1 to %d bytes, and 1 to %d sealed bytes", maxName, maxSealedSize)
	case s.Authority != hex.EncodeToString(signer[:]): // the keepers are about to delete that CA's key
		return nil, refuse(CodeNotReady, "the CA was replaced while the secret %s was sealed: try again", s.Name)
	case old != nil && bytes.Equal(old.Sealed, c.Reseals):
		s.Created = old.Created
	case old != nil || len(c.Reseals) > 0:
		return nil, nil
	case t.count(tableSecrets, maxSecrets) >= maxSecrets:
		return nil, refuse(CodeTooLarge, "the keepers hold %d secrets, which is the limit: give further users a password file", maxSecrets)
	default:
		s.Created = t.header.Time
	}
	t.put(tableSecrets, &s)
	return nil, nil
}

// DeleteSecret deletes a secret if it exists.
type DeleteSecret struct {
	Name string
}

func (*DeleteSecret) commandType() Type { return typeDeleteSecret }

func (c *DeleteSecret) apply(t *txn) ([]byte, *Refusal) {
	if old := first[Secret](t.Txn, tableSecrets, key(c.Name)); old != nil {
		t.drop(tableSecrets, old)
	}
	return nil, nil
}
