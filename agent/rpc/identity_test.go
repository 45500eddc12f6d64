package rpc

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// expiredBehindOwn returns an operator's expired certificate, behind a valid one that the operator's own CA has made for the same key.
func expiredBehindOwn(t *testing.T, fleet *trust.Authority, key crypto.Signer) []tls.Certificate {
	ann := api.Identity{Role: api.RoleOperator, Name: "ann"}
	own, err := trust.NewAuthority(fleet.Fleet())
	ok(t, err)
	first, err := own.Sign(ann, key.Public())
	ok(t, err)
	expired, err := fleet.SignUntil(ann, key.Public(), time.Now().Add(-time.Hour))
	ok(t, err)
	return []tls.Certificate{{PrivateKey: key, Certificate: [][]byte{first, expired}}}
}

func TestFleetIdentities(t *testing.T) {
	fleet, err := trust.NewAuthority("shop")
	ok(t, err)
	foreign, err := trust.NewAuthority("blog")
	ok(t, err)
	shown := func(ca *trust.Authority, role string) (api.Identity, []tls.Certificate) {
		h, err := ca.Issue(api.Identity{Role: role, Name: "ann"})
		ok(t, err)
		id, _ := h.Identity()
		return id, []tls.Certificate{*h.Certificate()}
	}
	own := filepath.Join(t.TempDir(), "own")
	for name, access := range map[string]Access{"the fleet's certificate": {}, "its own certificate": {Cert: own, Key: own}} {
		t.Run(name, func(t *testing.T) {
			access.Trust = trust.New()
			client := &tls.Config{RootCAs: x509.NewCertPool()}
			ca, err := x509.ParseCertificate(fleet.Certificate())
			ok(t, err)
			if access.Cert != "" {
				ca = issue(t, own, x509.ExtKeyUsageServerAuth)[0].Leaf
			} else {
				client.ServerName = "zero"
			}
			client.RootCAs.AddCert(ca)
			r := start(t, access)
			ok(t, access.Trust.Certify(fleet, api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: "db1:3306"}, api.TrustClosed))
			if access.Cert == "" {
				r.changes(codes.Unauthenticated) // without TLS
			}
			r.tls = client
			r.changes(codes.Unauthenticated)
			_, client.Certificates = shown(foreign, api.RoleOperator)
			r.changes(codes.Unauthenticated)
			for _, role := range []string{api.RoleAgent, api.RoleViewer} {
				_, client.Certificates = shown(fleet, role)
				r.changes(codes.PermissionDenied)
			}
			_, client.Certificates = shown(fleet, api.RoleOperator)
			client.Certificates = expiredBehindOwn(t, fleet, client.Certificates[0].PrivateKey.(crypto.Signer))
			r.changes(codes.Unauthenticated)
			var operator api.Identity
			operator, client.Certificates = shown(fleet, api.RoleOperator)
			r.changes(codes.OK)
			roster := access.Trust.Roster()
			roster.Version, roster.Revoked = 1, []string{operator.Key}
			ok(t, access.Trust.SetRoster(roster))
			r.changes(codes.Unauthenticated)
		})
	}

	// A token guards the reads, as an address does that other hosts can reach.
	r := start(t, Access{Trust: trust.New(), Token: func() (string, error) { return "t", nil }})
	r.call(codes.Unauthenticated, callStatus, "")
	r.token = "t"
	r.changes(codes.OK)
	agent := trust.New()
	ok(t, agent.Certify(fleet, api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: "db1:3306"}, api.TrustClosed))
	r = start(t, Access{Trust: agent, Token: func() (string, error) { return "t", nil }})
	r.tls = &tls.Config{InsecureSkipVerify: true}
	_, r.tls.Certificates = shown(fleet, api.RoleViewer)
	r.call(codes.OK, callStatus, "")
}
