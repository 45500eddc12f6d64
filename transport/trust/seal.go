package trust

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// sealContext keeps a seal apart from everything else that a keeper's key signs.
const sealContext = "zero roster seal 1\x00"

// Seal returns the roster with this keeper's signature. Without an identity, or after an error, the seal has only the digest.
func (h *Holder) Seal(r api.Roster) (api.Roster, error) {
	r.Seal = &api.RosterSeal{Digest: h.digestOf(r)}
	s := h.now()
	if s.key == nil {
		return r, nil
	}
	_, hash := schemeOf(s.key.Public())
	signature, err := crypto.SignMessage(s.key, rand.Reader, []byte(sealContext+r.Seal.Digest), hash)
	if err != nil {
		return r, fmt.Errorf("seal certificate list %d: %w", r.Version, err)
	}
	r.Seal.Signature = signature
	for _, c := range s.chain {
		r.Seal.Chain = append(r.Seal.Chain, c.Raw)
	}
	return r, nil
}

// CheckSeal returns nil if a keeper of this fleet has sealed exactly this roster.
func (h *Holder) CheckSeal(r api.Roster) error {
	if r.Seal == nil || len(r.Seal.Chain) == 0 || len(r.Seal.Chain) > maxChain {
		return errors.New("no keeper has sealed the certificate list")
	}
	var chain []*x509.Certificate
	for _, der := range r.Seal.Chain {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("the certificate list's seal cannot be read: %w", err)
		}
		chain = append(chain, c)
	}
	signer, err := h.judge(chain)
	if err != nil {
		return fmt.Errorf("the certificate list's seal: %w", err)
	}
	if signer.identity.Role != api.RoleKeeper {
		return fmt.Errorf("%s %s has sealed the certificate list, and is no keeper", signer.identity.Role, signer.identity.Name)
	}
	algorithm, _ := schemeOf(signer.PublicKey)
	if err := signer.CheckSignature(algorithm, []byte(sealContext+h.digestOf(r)), r.Seal.Signature); err != nil {
		return fmt.Errorf("the certificate list is not the one that keeper %s sealed: %w", signer.identity.Name, err)
	}
	return nil
}

// digestOf leaves out the CAs of an own PKI, which each program takes from its own file.
func (h *Holder) digestOf(r api.Roster) string {
	r.Seal = nil
	if h != nil && h.external != nil {
		r.Authorities = nil
	}
	text, _ := json.Marshal(r) // texts and numbers always encode
	return digest(text)
}

func schemeOf(key crypto.PublicKey) (x509.SignatureAlgorithm, crypto.Hash) {
	switch key.(type) {
	case *ecdsa.PublicKey:
		return x509.ECDSAWithSHA256, crypto.SHA256
	case *rsa.PublicKey:
		return x509.SHA256WithRSA, crypto.SHA256
	case ed25519.PublicKey:
		return x509.PureEd25519, 0
	}
	return x509.UnknownSignatureAlgorithm, 0
}
