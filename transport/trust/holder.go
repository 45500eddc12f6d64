package trust

import (
	"cmp"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Holder is one program's live credentials. It is safe for concurrent use. A nil Holder, or one without an identity, means plain links.
type Holder struct {
	dir      string  // empty: nothing is stored
	external *PKI    // nil unless the files of an own PKI give the identity
	source   *source // nil unless Follow has made the Holder
	state    atomic.Pointer[state]

	mu       sync.Mutex    // orders the changes, and guards the following
	next     crypto.Signer // the key that waits for its certificate
	unstored bool          // the roster on disk is not the one in use
	founding *Join
	damage   error // why ca.key or the own PKI's files were not read
}

var (
	nothing     = new(state)
	errNoHolder = errors.New("this program keeps no identity")
	errExternal = errors.New("this program's identity comes from an own PKI: replace its PEM files instead")
)

// New returns an empty Holder that stores nothing.
func New() *Holder {
	h := new(Holder)
	h.state.Store(&state{changed: make(chan struct{}), roots: x509.NewCertPool()})
	return h
}

func (h *Holder) now() *state {
	if h == nil {
		return nothing
	}
	return cmp.Or(h.state.Load(), nothing)
}

// publish makes a derived state the current one. The caller holds mu.
func (h *Holder) publish(s state) {
	s.changed = make(chan struct{})
	if old := h.state.Swap(&s); old != nil {
		close(old.changed)
	}
}

// Identity returns the program's own identity, if it has one.
func (h *Holder) Identity() (api.Identity, bool) {
	s := h.now()
	return s.own.identity, s.key != nil
}

// Roster returns the roster in use. The caller must not change its slices and maps.
func (h *Holder) Roster() api.Roster { return h.now().roster }

// Mode returns the roster's mode, and TrustOpen without a roster.
func (h *Holder) Mode() api.TrustMode { return cmp.Or(h.now().roster.Mode, api.TrustOpen) }

// Changed returns a channel that is closed at the next change of the identity, the roster or the CA keys. Call it before reading those.
func (h *Holder) Changed() <-chan struct{} { return h.now().changed }

// Expires returns when the first of the certificates that the identity rests on expires. It is zero if none does.
func (h *Holder) Expires() time.Time { return h.now().dates().ends }

// SetRoster uses and stores a roster. It ignores an older one, and one without a fleet. A roster that cannot be stored is still used.
// A Holder without an identity stores none.
func (h *Holder) SetRoster(r api.Roster) error {
	if h == nil || r.Fleet == "" {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := *h.now()
	if h.external != nil {
		r.Authorities = s.roster.Authorities // the CA file decides
	}
	if r.Fleet == s.roster.Fleet && r.Version < s.roster.Version {
		return nil
	}
	if reflect.DeepEqual(r, s.roster) {
		return h.storeRoster(&s)
	}
	s.roster = r
	if err := s.derive(); err != nil {
		return fmt.Errorf("certificate list %d was not taken: %w", r.Version, err)
	}
	h.unstored = true
	err := h.storeRoster(&s)
	h.publish(s)
	return err
}

// Request returns a certificate request in DER for the key that waits for a certificate. It makes and stores that key once.
func (h *Holder) Request() ([]byte, error) {
	key, err := h.nextKey()
	if err != nil {
		return nil, err
	}
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
}

// DropRequest gives up the key of Request, which the keepers have revoked. The next Request makes another.
func (h *Holder) DropRequest() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next = nil
}

func (h *Holder) nextKey() (crypto.Signer, error) {
	if err := h.changeable(); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next == nil {
		key, err := newKey()
		if err != nil {
			return nil, err
		}
		if err := h.store(nextFile, bundle{keys: []crypto.Signer{key}}.encode()); err != nil {
			return nil, err
		}
		h.next = key
	}
	return h.next, nil
}

func (h *Holder) changeable() error {
	switch {
	case h == nil:
		return errNoHolder
	case h.external != nil:
		return errExternal
	}
	return nil
}

// Install stores and uses a certificate for the key of Request, or a further one for the key in use. It takes the roster unless it has a newer one.
// After an error the former identity is still in use.
func (h *Holder) Install(der []byte, r api.Roster) error {
	if err := h.changeable(); err != nil {
		return err
	}
	c, err := parseCertificate(der)
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := *h.now()
	if s.key != nil && s.roster.Version > 0 && s.roster.Fleet != c.identity.Fleet { // version 0: no group has taken the identity yet
		return api.Errorf(api.ForeignIdentity, "this program belongs to the fleet %q, and the certificate to %q: to move it, stop it and run its command `trust reset`",
			s.roster.Fleet, c.identity.Fleet)
	}
	if r.Fleet != s.roster.Fleet || r.Version >= s.roster.Version {
		s.roster = r
	}
	fresh := h.next != nil && certifies(c.Certificate, h.next)
	if fresh {
		s.key, s.chain = h.next, []*x509.Certificate{c.Certificate}
	} else if s.key == nil || !certifies(c.Certificate, s.key) {
		return errors.New("the certificate is not for this program's key")
	}
	if err := s.derive(); err != nil {
		return err
	}
	if _, err := verify([]*x509.Certificate{c.Certificate}, s.roots); err != nil {
		return api.Errorf(api.ForeignIdentity, "no CA of the certificate list has signed the new certificate: %v", err)
	}
	s.add(c.Certificate)
	if err := s.derive(); err != nil {
		return err
	}
	h.unstored = true
	if err := h.storeIdentity(&s); err != nil {
		return err
	}
	if fresh {
		h.next = nil
		h.forgetNext()
	}
	h.publish(s)
	return nil
}

// Certify gives the Holder a new key and a certificate from a, offline. A keeper also keeps the CA's key.
// Unless the Holder has a newer roster, it gets a.Roster(mode).
func (h *Holder) Certify(a *Authority, id api.Identity, mode api.TrustMode) error {
	key, err := h.nextKey()
	if err != nil {
		return err
	}
	der, err := a.Sign(id, key.Public())
	if err != nil {
		return err
	}
	if id.Role == api.RoleKeeper {
		if err := h.SetAuthority(a); err != nil {
			return err
		}
	}
	return h.Install(der, a.Roster(mode))
}

// Authority returns the CA that signs now, which is the roster's last. It is nil if this program lacks that CA's key.
func (h *Holder) Authority() *Authority {
	s := h.now()
	if n := len(s.roster.Authorities); n > 0 {
		return s.authority(s.roster.Authorities[n-1])
	}
	if n := len(s.authorities); n > 0 {
		return s.authorities[n-1]
	}
	return nil
}

// SetAuthority stores a CA's key. Keys of the CAs that the roster trusts stay.
func (h *Holder) SetAuthority(a *Authority) error {
	if err := h.changeable(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := *h.now()
	if s.authority(a.Certificate()) != nil {
		return nil
	}
	s.authorities = append(slices.Clone(s.authorities), a)
	return h.storeAuthorities(s)
}

// SetFounding remembers the first keepers' join file, from which the leader fills the first roster. It is not stored.
func (h *Holder) SetFounding(j *Join) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.founding = j
	h.publish(*h.now())
}

// Founding returns what SetFounding was given, or nil.
func (h *Holder) Founding() *Join {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.founding
}

// Damage says why ca.key, or the changed files of an own PKI, could not be read. The links work meanwhile.
func (h *Holder) Damage() error {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.damage
}
