package trust

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// config is what both sides share. Nothing is resumed, so each connection shows its certificate.
func config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true}
}

// Certificate returns what the program shows in a handshake now. It is nil without an identity.
func (h *Holder) Certificate() *tls.Certificate { return h.now().presented }

func (h *Holder) presented() (*tls.Certificate, error) {
	if s := h.now(); s.key != nil {
		return s.presented, nil
	}
	return nil, api.Errorf(api.Unauthenticated, "this program has no identity yet: give it a join file")
}

// ServerTLS returns the configuration of a port. It follows the Holder's changes.
// The handshake succeeds with any certificate or none, so that a refusal can carry a code. The server must call Peer.
func (h *Holder) ServerTLS() *tls.Config {
	c := config()
	c.ClientAuth = tls.RequestClientCert
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return h.presented() }
	return c
}

// ClientTLS returns the configuration of a caller. It follows the Holder's changes.
// The handshake fails unless the server is of the fleet and has one of the roles. Without roles, any will do.
func (h *Holder) ClientTLS(wantRoles ...string) *tls.Config {
	return h.clientTLS(wantRoles, func(api.Identity) {})
}

func (h *Holder) clientTLS(wantRoles []string, proved func(api.Identity)) *tls.Config {
	c := config()
	c.InsecureSkipVerify = true // VerifyConnection checks the identity in place of a host name
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return h.presented() }
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		id, err := h.Peer(&cs)
		if err == nil {
			err = checkRole(id, wantRoles)
		}
		if err == nil {
			proved(id)
		}
		return err
	}
	return c
}

// Client shakes hands as the caller, and returns who answered. It closes conn after an error.
// An *api.Error says that the server was refused; other errors come from the connection.
func (h *Holder) Client(ctx context.Context, conn net.Conn, wantRoles ...string) (*tls.Conn, api.Identity, error) {
	var peer api.Identity
	secured, err := shake(ctx, conn, h.clientTLS(wantRoles, func(id api.Identity) { peer = id }))
	if err != nil {
		return nil, api.Identity{}, err
	}
	return secured, peer, nil
}

// Pinned shakes hands with a keeper whose CA has the join's hash, and shows no certificate. It closes conn after an error.
func (h *Holder) Pinned(ctx context.Context, conn net.Conn, j *Join) (*tls.Conn, error) {
	c := config()
	c.InsecureSkipVerify = true // VerifyConnection checks the pin in place of a host name
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		_, err := Under(&cs, j.hash, api.RoleKeeper)
		return err
	}
	return shake(ctx, conn, c)
}

// Under returns the identity of a keeper or a node, for a caller that knows only the hash of the fleet's CA.
func Under(cs *tls.ConnectionState, caHash string, wantRoles ...string) (api.Identity, error) {
	i := slices.IndexFunc(cs.PeerCertificates, func(c *x509.Certificate) bool { return Hash(c.Raw) == caHash })
	if i < 0 {
		return api.Identity{}, api.Errorf(api.ForeignIdentity, "the server does not have the CA %.12s: it is of another fleet, or `zeroctl trust rotate-ca` "+
			"has retired that CA; check the address, or make a new token with `zeroctl trust token`", caHash)
	}
	c, err := identify(cs.PeerCertificates, poolOf(cs.PeerCertificates[i:i+1]), false)
	if err == nil {
		err = checkRole(c.identity, wantRoles)
	}
	if err != nil {
		return api.Identity{}, err
	}
	return c.identity, nil
}

func shake(ctx context.Context, conn net.Conn, c *tls.Config) (*tls.Conn, error) {
	secured := tls.Client(conn, c)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
}

func checkRole(id api.Identity, want []string) error {
	if len(want) == 0 || slices.Contains(want, id.Role) || id.Role == api.RoleProxy && id.Node && slices.Contains(want, api.RoleNode) {
		return nil
	}
	return api.Errorf(api.Forbidden, "%s %s answers at an address that should have the role %s: check the address", id.Role, id.Name, strings.Join(want, " or "))
}

// Peer judges the other side's certificate by the current roster, and returns its identity.
// The code is PlainRefused without TLS, Unauthenticated without a certificate, and else ForeignIdentity, Revoked or IdentityExpired.
func (h *Holder) Peer(cs *tls.ConnectionState) (api.Identity, error) {
	id, _, err := h.PeerUntil(cs)
	return id, err
}

// PeerUntil is Peer with the last date of the certificate that it has verified. The chain's first certificate may be the peer's own work.
func (h *Holder) PeerUntil(cs *tls.ConnectionState) (id api.Identity, until time.Time, _ error) {
	switch {
	case cs == nil:
		return id, until, api.Errorf(api.PlainRefused, "the connection has no TLS: give a daemon a join file, and zeroctl --identity")
	case len(cs.PeerCertificates) == 0:
		return id, until, api.Errorf(api.Unauthenticated, "the caller showed no certificate: give a daemon a join file, and zeroctl --identity")
	}
	c, err := h.judge(cs.PeerCertificates)
	if err != nil {
		return id, until, err
	}
	return c.identity, c.NotAfter, nil
}

func (h *Holder) judge(chain []*x509.Certificate) (certificate, error) {
	s := h.now()
	if s.key == nil {
		return certificate{}, api.Errorf(api.ForeignIdentity, "this program has no identity yet, and can judge no certificate: give it a join file")
	}
	if claimed, err := readCertificate(chain[0]); err == nil && claimed.identity.Fleet != s.roster.Fleet {
		return certificate{}, s.foreign(claimed.identity)
	}
	c, err := identify(chain, s.roots, h.External())
	if err != nil {
		return certificate{}, err
	}
	id := c.identity
	if id.Fleet != s.roster.Fleet {
		return certificate{}, s.foreign(id)
	}
	if err := s.check(id); err != nil {
		return certificate{}, err
	}
	if c.replacedBy(s.roster.Keys[api.KeyIndex(id.Key)]) {
		return certificate{}, api.Errorf(api.Revoked, "%s %s shows a key that a rotation has replaced: if its directory came from a backup, "+
			"stop it, run its command `trust reset`, and join with `zeroctl trust token %s %s --replace`", id.Role, id.Name, id.Role, id.Name)
	}
	c.period = longestPeriod(c.paths, slices.Concat(chain, s.trusted))
	if err := h.checkDates(s, c); err != nil {
		return certificate{}, err
	}
	return c, nil
}

func (s *state) foreign(id api.Identity) error {
	return api.Errorf(api.ForeignIdentity, "%s %s is of the fleet %s, and this side is of the fleet %s: check the address, and the identity or join file",
		id.Role, id.Name, id.Fleet, s.roster.Fleet)
}

// identify verifies a chain, and reads the identity in it.
func identify(chain []*x509.Certificate, roots *x509.CertPool, ownPKI bool) (certificate, error) {
	leaf, paths, err := verifyPaths(chain, roots)
	if err != nil {
		name := chain[0].Subject.CommonName
		if claimed, err := readCertificate(chain[0]); err == nil {
			name = claimed.identity.Role + " " + claimed.identity.Name
		}
		remedy := "one side is of another fleet, or has a CA that `zeroctl trust rotate-ca` retired; " +
			"that side needs a new identity file, or its command `trust reset` and a new token"
		if ownPKI {
			remedy = "add its CA to this side's --trust-ca or identity file, or put its former certificate back"
		}
		return certificate{}, api.Errorf(api.ForeignIdentity, "no trusted CA has signed the certificate of %q (%v): %s", name, err, remedy)
	}
	c, err := readCertificate(leaf)
	if err != nil {
		return certificate{}, api.Errorf(api.ForeignIdentity, "%v: have it issued again", err)
	}
	c.paths = paths
	return c, nil
}

// Check refuses an identity that is revoked now. It takes no lock. A key's rotation does not end the connections that the key has opened.
func (h *Holder) Check(id api.Identity) error { return h.now().check(id) }

func (s *state) check(id api.Identity) error {
	if len(s.bars) > 0 && s.bars[nameDigest(id)]%2 == 1 {
		return api.Errorf(api.Revoked, "%s %s is revoked, and its name is barred: a new key counts only after `zeroctl trust unbar %[1]s %[2]s`", id.Role, id.Name)
	}
	if s.revoked[id.Key] {
		return api.Errorf(api.Revoked, "%s %s is revoked: it needs a new token or identity file, or a new key from your own PKI", id.Role, id.Name)
	}
	return nil
}
