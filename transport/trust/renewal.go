package trust

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// renewalContext keeps a renewal's signature from meaning anything else.
const renewalContext = "zero: renew this identity\x00"

// Proof is what a request for a renewal has shown.
type Proof struct {
	Identity   api.Identity
	Generation uint64    // how often the key was rotated
	Digest     string    // of the public key
	Issuer     string    // hash of the newest trusted CA that has signed the key
	Expires    time.Time // zero: never
	Alarm      Alarm

	request api.RenewRequest
	chain   []*x509.Certificate
}

// prove signs a request with the key in use.
func (s *state) prove(r *api.RenewRequest) (err error) {
	for _, c := range s.chain {
		r.Certificates = append(r.Certificates, c.Raw)
	}
	_, hash := schemeOf(s.key.Public())
	r.Signature, err = crypto.SignMessage(s.key, rand.Reader, append([]byte(renewalContext), r.Request...), hash)
	return err
}

// Verify judges a request for a renewal as Peer judges a handshake. The request must be for the identity of the caller.
func (h *Holder) Verify(caller api.Identity, r api.RenewRequest) (Proof, error) {
	chain, err := parseChain(r.Certificates)
	if err != nil {
		return Proof{}, api.Errorf(api.BadRequest, "the renewal cannot be read: %v", err)
	}
	c, err := h.judge(chain)
	if err != nil {
		return Proof{}, err
	}
	algorithm, _ := schemeOf(c.PublicKey)
	if err := c.CheckSignature(algorithm, append([]byte(renewalContext), r.Request...), r.Signature); err != nil {
		return Proof{}, api.Errorf(api.Unauthenticated, "the renewal is not signed with the key of its certificate: %v", err)
	}
	id := c.identity
	if id.Role != caller.Role || id.Name != caller.Name || id.Key != caller.Key && !h.External() { // an own PKI may change the key under a link
		return Proof{}, api.Errorf(api.Forbidden, "%s %s cannot renew the key of %s %s: each renews its own", caller.Role, caller.Name, id.Role, id.Name)
	}
	p := Proof{Identity: id, Generation: c.generation, Digest: c.digest, request: r}
	p.chain = slices.DeleteFunc(slices.Clone(chain), func(other *x509.Certificate) bool { return !h.External() && !sameKey(other, c.Certificate) })
	trusted := h.now().trusted
	for _, ca := range trusted {
		if signedBy(p.chain, ca) {
			p.Issuer = Hash(ca.Raw)
		}
	}
	p.Expires, p.Alarm = c.period.ends, c.period.alarm
	return p, nil
}

// Answer signs what a verified request lacks: its next key, or its key under each trusted CA whose key this keeper has.
// An operator's or a viewer's new certificate expires at until, unless the present one never expires.
func (h *Holder) Answer(p Proof, until time.Time) (api.RenewAnswer, error) {
	s := h.now()
	key, generation := p.chain[0].PublicKey, p.Generation
	rotates := len(p.request.Request) > 0
	switch asks := rotates || p.request.Extend; {
	case asks && h.External():
		return api.RenewAnswer{}, api.Errorf(api.Conflict, "the fleet uses an own PKI, and the keepers sign nothing: have that PKI issue the certificate")
	case asks && h.Authority() == nil:
		return api.RenewAnswer{}, api.Errorf(api.NotReady, "the leader lacks the CA's key: wait until it has fetched the key, or run `zeroctl trust rotate-ca`")
	case rotates && len(s.trusted) > 1: // a host that was off knows only the old CA, whose key may be lost
		return api.RenewAnswer{}, api.Errorf(api.NotReady, "keys stay while the CA is replaced: `zeroctl trust rotation` shows who is missing")
	case rotates:
		var err error
		if key, _, err = ParseRequest(p.request.Request); err != nil {
			return api.RenewAnswer{}, err
		}
		generation++
	}
	if p.Expires.IsZero() {
		until = never
	}
	var answer api.RenewAnswer
	for _, ca := range s.trusted {
		a := s.authority(ca.Raw)
		if a == nil || !rotates && !p.request.Extend && signedBy(p.chain, ca) {
			continue
		}
		der, err := a.sign(p.Identity, generation, key, until)
		if err != nil {
			return api.RenewAnswer{}, fmt.Errorf("signing for %s %s: %w", p.Identity.Role, p.Identity.Name, err)
		}
		answer.Certificates, answer.Roster = append(answer.Certificates, der), s.roster
	}
	return answer, nil
}

// AuthorityOf returns the CA with this certificate in DER. It is nil if this program lacks that CA's key.
func (h *Holder) AuthorityOf(der []byte) *Authority { return h.now().authority(der) }

// Authorities returns the trusted CAs whose keys this keeper has, and counts the others.
func (h *Holder) Authorities() (held []*Authority, lacking int) {
	s := h.now()
	for _, der := range s.roster.Authorities {
		if a := s.authority(der); a != nil {
			held = append(held, a)
		}
	}
	return held, len(s.roster.Authorities) - len(held)
}

// ForgetRetired deletes the keys of CAs that the roster does not trust. The key that came last stays, because the roster may be about to trust it.
func (h *Holder) ForgetRetired() error {
	if h.changeable() != nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := *h.now()
	all := s.authorities
	s.authorities = slices.DeleteFunc(slices.Clone(all), func(a *Authority) bool {
		return a != all[len(all)-1] && !slices.ContainsFunc(s.trusted, a.certificate.Equal)
	})
	if s.key == nil || len(s.authorities) == len(all) {
		return nil
	}
	return h.storeAuthorities(s)
}

// JoinFile returns a keepers' join file that holds the CA's key, and no secret for other roles.
func (a *Authority) JoinFile() []byte { return a.keepersFile(NewToken(a.Hash(), api.RoleKeeper)) }

// StandingJoinFile is JoinFile for a fleet with standing secrets.
func (a *Authority) StandingJoinFile() []byte { return a.keepersFile(a.StandingToken(api.RoleKeeper)) }

func (a *Authority) keepersFile(j *Join) []byte {
	j.founding = &founding{Authority: string(a.PEM())}
	return j.File()
}
