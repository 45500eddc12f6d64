package trust

import (
	"crypto"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// The files of a trust directory. One file holds the key and its certificates, so that a crash cannot part them.
const (
	identityFile  = "identity.pem"
	nextFile      = "next.key"
	rosterFile    = "roster.json"
	authorityFile = "ca.key"
)

// Open reads a daemon's trust directory. An absent directory gives an empty Holder, and is made at the first change.
// A directory that is damaged or incomplete is an error.
func Open(dir string) (*Holder, error) {
	h := New()
	h.dir = dir
	if err := h.open(); err != nil {
		return nil, fmt.Errorf("the trust directory %s cannot be used: %w; fix or restore it, "+
			"or run this program's command `trust reset` and join again with a new token", dir, err)
	}
	return h, nil
}

func (h *Holder) open() error {
	var s state
	next, err := readBundle(filepath.Join(h.dir, nextFile), readSecret)
	waiting := !errors.Is(err, fs.ErrNotExist)
	if len(next.keys) == 1 { // a damaged one is made anew: nothing rests on it yet
		h.next = next.keys[0]
	}
	roster, hasRoster, err := h.readRoster()
	if err != nil {
		return err
	}
	own, err := readBundle(filepath.Join(h.dir, identityFile), readSecret)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if hasRoster && !waiting { // with a waiting key, a crash has interrupted the enrolment
			return fmt.Errorf("it has a certificate list and no %s (an own PKI needs its flags at each start)", identityFile)
		}
	case err != nil:
		return err
	case len(own.keys) != 1:
		return fmt.Errorf("%s holds %d keys", identityFile, len(own.keys))
	case !hasRoster:
		return fmt.Errorf("%s is missing", rosterFile)
	default:
		s.key, s.chain, s.roster = own.keys[0], own.certificates, roster
	}
	path := filepath.Join(h.dir, authorityFile)
	data, err := readSecret(path)
	if err == nil {
		s.authorities, err = parseAuthorities(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.damage = fmt.Errorf("%s cannot be used: %w", path, err)
	}
	if err := s.derive(); err != nil {
		return err
	}
	if s.key != nil && h.next != nil && certifies(s.chain[0], h.next) {
		h.next = nil
		h.forgetNext()
	}
	h.publish(s)
	return nil
}

// inspect stores a roster that an earlier failure has left unstored, and says why the next start could not use the directory.
// It mends nothing else, because an operator may have deleted the directory on purpose.
func (h *Holder) inspect() error {
	if h.dir == "" {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.storeRoster(h.now()); err != nil {
		return err
	}
	var err error
	restarted := Holder{dir: h.dir}
	if h.external != nil {
		_, _, err = h.readRoster()
	} else if err = restarted.open(); err == nil && restarted.now().key == nil {
		err = fmt.Errorf("%s is missing", identityFile)
	}
	if err != nil {
		return fmt.Errorf("the next start cannot use %s: %w", h.dir, err)
	}
	return nil
}

func (h *Holder) readRoster() (r api.Roster, found bool, err error) {
	data, err := durable.Read(filepath.Join(h.dir, rosterFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, false, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil && (r.Fleet == "" || !slices.Contains([]api.TrustMode{"", api.TrustOpen, api.TrustMixed, api.TrustClosed}, r.Mode)) {
		err = errors.New("it lacks the fleet, or has an unknown mode")
	}
	if err != nil {
		return r, false, fmt.Errorf("%s cannot be read: %w", rosterFile, err)
	}
	return r, true, nil
}

func (h *Holder) store(name string, data []byte) error {
	if h.dir == "" {
		return nil
	}
	if _, err := os.Stat(h.dir); err != nil {
		if err := os.MkdirAll(h.dir, 0o700); err != nil {
			return err
		}
		if err := durable.SyncDir(filepath.Dir(h.dir)); err != nil {
			return err
		}
	}
	return durable.Write(filepath.Join(h.dir, name), data, 0o600)
}

// forgetNext removes the waiting key's file once that key is in use. If that fails, Open sees that both are the same.
func (h *Holder) forgetNext() {
	if h.dir != "" {
		_ = os.Remove(filepath.Join(h.dir, nextFile))
	}
}

func (h *Holder) storeRoster(s *state) error {
	if !h.unstored || s.key == nil {
		return nil
	}
	data, err := json.Marshal(s.roster)
	if err == nil {
		err = h.store(rosterFile, data)
	}
	if err != nil {
		return fmt.Errorf("certificate list %d was not stored: %w", s.roster.Version, err)
	}
	h.unstored = false
	return nil
}

// storeIdentity stores the roster first, because an identity without its CA is of no use.
func (h *Holder) storeIdentity(s *state) error {
	if err := h.storeRoster(s); err != nil {
		return err
	}
	return h.store(identityFile, bundle{[]crypto.Signer{s.key}, s.chain}.encode())
}

// storeAuthorities stores the CA keys, and publishes the state.
func (h *Holder) storeAuthorities(s state) error {
	var data []byte
	for _, a := range s.authorities {
		data = append(data, a.PEM()...)
	}
	if err := h.store(authorityFile, data); err != nil {
		return err
	}
	h.damage = nil
	h.publish(s)
	return nil
}

// Load reads an identity file: one key, its certificates, and the trusted CAs. The Holder's mode is closed, and it stores nothing.
func Load(path string) (*Holder, error) {
	h, _, err := load(path)
	return h, err
}

func load(path string) (*Holder, []byte, error) {
	data, err := readSecret(path)
	if err != nil {
		return nil, nil, err
	}
	h, err := Parse(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return h, data, nil
}

// Parse is Load for the content of an identity file.
func Parse(data []byte) (*Holder, error) {
	if _, err := ParseJoin(data); err == nil {
		return nil, errors.New("this is a daemon's join file, and no identity file")
	}
	b, err := parseBundle(data)
	if err == nil && len(b.keys) != 1 {
		err = fmt.Errorf("it holds %d keys", len(b.keys))
	}
	if err != nil {
		return nil, fmt.Errorf("an identity file holds a key, its certificate and the CA in PEM: %w", err)
	}
	var leaves, authorities []*x509.Certificate
	for _, c := range b.certificates {
		if c.IsCA {
			authorities = append(authorities, c)
		} else {
			leaves = append(leaves, c)
		}
	}
	chain := leaves
	for _, ca := range authorities {
		if !slices.Equal(ca.RawIssuer, ca.RawSubject) {
			chain = append(chain, ca) // an intermediate, which the peer may lack
		}
	}
	s, err := stateOf(b.keys[0], chain, authorities, api.Roster{Mode: api.TrustClosed})
	if err != nil {
		return nil, err
	}
	h := New()
	h.publish(s)
	return h, nil
}

// stateOf makes a state from the contents of PEM files. They give the roster its CAs, and its fleet if it has none.
func stateOf(key crypto.Signer, chain, authorities []*x509.Certificate, r api.Roster) (state, error) {
	if len(chain) == 0 {
		return state{}, errors.New("the certificate is missing")
	}
	own, err := readCertificate(chain[0])
	if err != nil {
		return state{}, err
	}
	if r.Fleet == "" {
		r.Fleet = own.identity.Fleet
	}
	r.Authorities = nil
	for _, ca := range authorities {
		r.Authorities = append(r.Authorities, ca.Raw)
	}
	s := state{key: key, chain: chain, roster: r}
	if err := s.derive(); err != nil {
		return state{}, err
	}
	if _, err := verify(chain, s.roots); err != nil {
		return state{}, fmt.Errorf("the certificate does not lead to one of the CAs: %w", err)
	}
	return s, nil
}

// File returns the identity as Load reads it, with the private key. It is nil without an identity.
func (h *Holder) File() []byte {
	s := h.now()
	if s.key == nil {
		return nil
	}
	id := s.own.identity
	note := fmt.Sprintf("# The secret identity of %s %q in the zero fleet %s.\n", id.Role, id.Name, id.Fleet)
	return append([]byte(note), bundle{[]crypto.Signer{s.key}, slices.Concat(s.chain, s.trusted)}.encode()...)
}

// StopStoring leaves the directory to another process. Later changes stay in memory. No upkeep may run during the call.
func (h *Holder) StopStoring() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dir = ""
}
