package sitekey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
)

// Sides of a pair. They stay when the roles change.
const (
	Inviter  uint8 = 1
	Follower uint8 = 2
	Guest    uint8 = 3 // a fleet that has only the invitation's token
)

// KeySecret names the keepers' secret with the pair's key.
func KeySecret(group string) string { return group + ".site-key" }

// TokenSecret names the keepers' secret with the open invitation's token.
func TokenSecret(group string) string { return group + ".site-token" }

// OutsideSecret names the keepers' secret with the password for an outside source.
func OutsideSecret(group string) string { return group + ".source-password" }

// ErrSeal means that a message was not sealed with this key for this purpose.
var ErrSeal = errors.New("the message is not sealed with the key of this pair of sites")

// Call is the body of api.SiteCall.
type Call struct {
	HostGroup string `json:"hostGroup"`
	From      uint8  `json:"from"`
	Nonce     string `json:"nonce"`
	Sealed    []byte `json:"sealed"`
	Forwarded bool   `json:"forwarded,omitempty"` // by a follower to its leader
}

// Answer answers a Call.
type Answer struct {
	Sealed []byte `json:"sealed"`
}

// Seal makes a call with a new nonce.
func Seal(key, group string, from uint8, body any) (c Call, err error) {
	c = Call{HostGroup: group, From: from, Nonce: rand.Text()}
	c.Sealed, err = c.seal(key, "call", body)
	return c, err
}

// Open decodes the call's body. It does not detect a replay.
func (c Call) Open(key string, body any) error { return c.open(key, "call", c.Sealed, body) }

// SealAnswer makes an answer that fits only this call.
func (c Call) SealAnswer(key string, body any) (Answer, error) {
	sealed, err := c.seal(key, "answer", body)
	return Answer{sealed}, err
}

// OpenAnswer decodes an answer that was made after this call.
func (c Call) OpenAnswer(key string, a Answer, body any) error {
	return c.open(key, "answer", a.Sealed, body)
}

// cipher has a key of its own for each call, direction and kind of message.
func (c Call) cipher(key, kind string) (cipher.AEAD, error) {
	if key == "" {
		return nil, ErrSeal
	}
	derived, err := hkdf.Key(sha256.New, []byte(key), nil, fmt.Sprintf("zero site %s %q %d %q", kind, c.HostGroup, c.From, c.Nonce), 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (c Call) seal(key, kind string, body any) ([]byte, error) {
	aead, err := c.cipher(key, kind)
	if err != nil {
		return nil, err
	}
	plain, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, plain, nil), nil
}

func (c Call) open(key, kind string, sealed []byte, body any) error {
	aead, err := c.cipher(key, kind)
	if err != nil {
		return err
	}
	plain, err := aead.Open(nil, nil, sealed, nil)
	if err != nil {
		return ErrSeal
	}
	return json.Unmarshal(plain, body)
}
