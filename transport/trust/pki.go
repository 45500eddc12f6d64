package trust

import (
	"crypto/x509"
	"fmt"
	"reflect"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// PKI names the PEM files of an identity that an own PKI has issued.
type PKI struct {
	Certificate string // with its intermediates
	Key         string
	CA          string
	// StrictExpiry refuses every peer whose certificate has expired.
	StrictExpiry bool
}

// FromPEM reads an own PKI's files for a program that stores nothing. The Holder's mode is closed.
func FromPEM(certificate, key, ca string) (*Holder, error) {
	h := New()
	h.external = &PKI{Certificate: certificate, Key: key, CA: ca}
	s, err := h.external.read(api.Roster{Mode: api.TrustClosed})
	if err != nil {
		return nil, err
	}
	h.publish(s)
	return h, nil
}

// OpenPKI is Open for a daemon with an own PKI. The directory holds only the roster.
func OpenPKI(dir string, files PKI) (*Holder, error) {
	h := New()
	h.dir, h.external = dir, &files
	roster, _, err := h.readRoster()
	if err != nil {
		return nil, fmt.Errorf("the trust directory %s cannot be used: %w; restore it, or run this program's command `trust reset`", dir, err)
	}
	s, err := files.read(roster)
	if err != nil {
		return nil, err
	}
	h.publish(s)
	return h, nil
}

func (p *PKI) read(r api.Roster) (state, error) {
	key, err := readBundle(p.Key, readSecret)
	if err != nil {
		return state{}, err
	}
	if len(key.keys) != 1 {
		return state{}, fmt.Errorf("%s holds %d keys, and must hold one", p.Key, len(key.keys))
	}
	chain, err := readBundle(p.Certificate, durable.Read)
	if err != nil {
		return state{}, err
	}
	authorities, err := readBundle(p.CA, durable.Read)
	if err != nil {
		return state{}, err
	}
	s, err := stateOf(key.keys[0], chain.certificates, authorities.certificates, r)
	if err != nil {
		return state{}, fmt.Errorf("%s, %s and %s make no identity: %w", p.Certificate, p.Key, p.CA, err)
	}
	return s, nil
}

// External reports whether an own PKI gives the identity. Such a program does not enrol, and holds no CA key.
func (h *Holder) External() bool { return h != nil && h.external != nil }

// Reload reads an own PKI's files again, and reports whether they have changed. After an error the former identity stays in use.
func (h *Holder) Reload() (changed bool, err error) {
	if !h.External() {
		return false, nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	old := h.now()
	s, err := h.external.read(old.roster)
	if was, is := old.own.identity, s.own.identity; err == nil && (was.Role != is.Role || was.Name != is.Name) {
		err = fmt.Errorf("%s is for %s %s, and this program runs as %s %s", h.external.Certificate, is.Role, is.Name, was.Role, was.Name)
	}
	h.damage = err
	if err != nil {
		return false, err
	}
	if slices.EqualFunc(s.chain, old.chain, (*x509.Certificate).Equal) && reflect.DeepEqual(s.roster, old.roster) {
		return false, nil
	}
	h.publish(s)
	return true, nil
}
