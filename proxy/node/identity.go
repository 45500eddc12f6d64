package node

import (
	"context"
	"crypto/tls"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// credentials are the node's two certificates. Clients pin the node's own key. Nodes show each other the fleet's identity,
// and their own keys only while one of them has none.
type credentials struct {
	own   tls.Certificate
	fleet *trust.Holder
}

func (c credentials) enrolled() bool {
	_, enrolled := c.fleet.Identity()
	return enrolled
}

// show chooses the certificate for a caller.
func (c credentials) show(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if slices.Contains(hello.SupportedProtos, tunnel.FleetALPN) && c.enrolled() {
		return c.fleet.ServerTLS().GetCertificate(hello)
	}
	return &c.own, nil
}

// judge checks that the other side of a connection is the node. The identity is nil if the node has shown its own key.
func (c credentials) judge(state tls.ConnectionState, node *api.Node) (*api.Identity, error) {
	if auth.PeerFingerprint(state) == node.Fingerprint {
		if c.fleet.Mode() == api.TrustClosed {
			return nil, api.Errorf(api.PlainRefused, "node %s shows no certificate of the fleet, which is closed: give it a join file", node.NodeID)
		}
		return nil, nil
	}
	if !c.enrolled() {
		return nil, api.Errorf(api.Unauthenticated, "node %s has another certificate", node.NodeID)
	}
	id, err := c.fleet.Peer(&state)
	switch {
	case err != nil:
		return nil, err
	case id.Name != node.NodeID || id.Role != api.RoleNode && !id.Node:
		return nil, api.Errorf(api.Forbidden, "%s %s poses as node %s: check --frame-advertise", id.Role, id.Name, node.NodeID)
	}
	return &id, nil
}

// toward returns the configuration of one connection to a node.
func (c credentials) toward(node *api.Node) *tls.Config {
	config := tunnel.TLS()
	if c.enrolled() {
		config.NextProtos = append(config.NextProtos, tunnel.FleetALPN)
	}
	var proved *api.Identity
	config.VerifyConnection = func(state tls.ConnectionState) (err error) {
		proved, err = c.judge(state, node)
		return err
	}
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if proved != nil { // TLS 1.3 verifies the server first
			return c.fleet.ClientTLS().GetClientCertificate(request)
		}
		return &c.own, nil
	}
	return config
}

// authorities returns the hashes of the fleet's CAs.
func (c credentials) authorities() (hashes []string) {
	for _, ca := range c.fleet.Roster().Authorities {
		hashes = append(hashes, trust.Hash(ca))
	}
	return hashes
}

// followRoster tells the clients of new CAs until ctx ends.
func (n *Node) followRoster(ctx context.Context) {
	for {
		changed := n.cfg.Trust.Changed()
		n.logins.wakeAll()
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// joinSecret checks what a new client shows. It returns the secret of a join token, which only the keepers can check.
func (n *Node) joinSecret(shown string) (string, error) {
	if n.cfg.EnrolKey != "" && auth.SameToken(n.cfg.EnrolKey, shown) {
		return "", nil
	}
	if join, err := trust.ParseJoin([]byte(shown)); err == nil {
		if !n.credentials.enrolled() {
			return "", api.Errorf(api.NotReady, "node %s has no identity, and cannot take a join token: give it a join file", n.cfg.ID)
		}
		return join.Secret(), nil
	}
	switch {
	case n.cfg.EnrolKey != "":
		return "", api.Errorf(api.Unauthenticated, "the enrolment key is missing or wrong: ask the operator of node %s", n.cfg.ID)
	case n.cfg.Trust.Mode() == api.TrustClosed && !n.cfg.RegisterAnybody:
		return "", api.Errorf(api.Unauthenticated, "the fleet is closed: pass a token of `zeroctl trust token tunnel NAME` as the enrolment key")
	}
	return "", nil
}
