package trust

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// ownPKI is a root and an intermediate that this package did not make.
type ownPKI struct {
	t            *testing.T
	root, middle Authority
}

func newPKI(t *testing.T, until time.Time) *ownPKI {
	p := &ownPKI{t: t}
	ca := func(name string, parent *Authority) Authority {
		key := got(newKey())(t)
		template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: until, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
		if parent == nil {
			parent = &Authority{key, template}
		}
		return Authority{key, p.sign(template, key, parent)}
	}
	p.root = ca("root", nil)
	p.middle = ca("middle", &p.root)
	return p
}

func (p *ownPKI) sign(template *x509.Certificate, key crypto.Signer, by *Authority) *x509.Certificate {
	return got(x509.ParseCertificate(got(x509.CreateCertificate(rand.Reader, template, by.certificate, key.Public(), by.key))(p.t)))(p.t)
}

// issue writes the three files into dir.
func (p *ownPKI) issue(dir, uri string, key crypto.Signer, from, until time.Time) PKI {
	leaf := p.sign(&x509.Certificate{URIs: []*url.URL{got(url.Parse(uri))(p.t)}, NotBefore: from, NotAfter: until}, key, &p.middle)
	files := PKI{Certificate: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), CA: filepath.Join(dir, "ca.pem")}
	succeeds(p.t, os.WriteFile(files.Certificate, bundle{certificates: []*x509.Certificate{leaf, p.middle.certificate}}.encode(), 0o644))
	succeeds(p.t, os.WriteFile(files.Key, bundle{keys: []crypto.Signer{key}}.encode(), 0o600))
	succeeds(p.t, os.WriteFile(files.CA, bundle{certificates: []*x509.Certificate{p.root.certificate}}.encode(), 0o644))
	return files
}

func TestDatesOfAnOwnPKIStopNoLink(t *testing.T) {
	year := 365 * 24 * time.Hour
	p, now := newPKI(t, yesterday), time.Now()
	files := p.issue(t.TempDir(), "zero://shop/keeper/k1", got(newKey())(t), now.Add(year), now.Add(2*year))
	keeper := got(OpenPKI(t.TempDir(), files))(t)
	_, edKey, _ := ed25519.GenerateKey(rand.Reader)
	files.StrictExpiry = true
	strict := got(OpenPKI(t.TempDir(), files))(t)
	for _, key := range []crypto.Signer{edKey, got(rsa.GenerateKey(rand.Reader, 2048))(t)} {
		f := p.issue(t.TempDir(), "zero://shop/agent/db1?datasource=db1:3306", key, now.Add(-2*year), now.Add(-year))
		agent := got(FromPEM(f.Certificate, f.Key, f.CA))(t)
		id, served, called := meet(t, keeper, calls(agent))
		if served != nil || called != nil || id.Datasource != "db1:3306" {
			t.Fatalf("%+v, %v, %v", id, served, called)
		}
		_, err, _ := meet(t, strict, calls(agent))
		refused(t, err, api.IdentityExpired, "your PKI")
		_, err = agent.exchange(t.Context(), func(_ context.Context, r api.RenewRequest) (api.RenewAnswer, error) {
			proof, err := keeper.Verify(id, r)
			if !proof.Expires.Equal(agent.Expires()) {
				t.Errorf("the keeper has learnt the date %v", proof.Expires)
			}
			return api.RenewAnswer{}, err
		}, api.RenewRequest{})
		succeeds(t, err)
		amend(t, keeper, func(r *api.Roster) { r.Revoked, r.Authorities = []string{id.Key}, nil })
		_, err, _ = meet(t, keeper, calls(agent))
		refused(t, err, api.Revoked, "agent db1")
	}
	if keeper.Expires().Unix() != yesterday.Unix() {
		t.Errorf("the CA expired yesterday, and the keeper tells %v", keeper.Expires())
	}
	_, err := keeper.Peer(shown(t, strict))
	succeeds(t, err)
	_, err = strict.Peer(shown(t, keeper))
	refused(t, err, api.IdentityExpired, "keeper k1")
	if _, err := Open(keeper.dir); err == nil {
		t.Error("a daemon that has lost its flags goes back to plain")
	}
}

func TestOnlyWholeFilesAreReloaded(t *testing.T) {
	p, dir := newPKI(t, never), t.TempDir()
	issue := func(uri string) PKI { return p.issue(dir, uri, got(newKey())(t), always, never) }
	files := issue("zero://shop/proxy/p1")
	h := got(OpenPKI(t.TempDir(), files))(t)
	first := h.Certificate()
	stays := func(text string) {
		t.Helper()
		if changed, err := h.Reload(); changed || err == nil || !strings.Contains(err.Error(), text) || h.Certificate() != first || h.Damage() == nil {
			t.Errorf("changed %v, %v; want an error with %q", changed, err, text)
		}
	}
	succeeds(t, os.WriteFile(files.Key, bundle{keys: []crypto.Signer{got(newKey())(t)}}.encode(), 0o600))
	stays("not for the key")
	issue("zero://shop/proxy/p2")
	stays("runs as proxy p1")
	issue("zero://other/proxy/p1")
	stays("fleet")
	issue("spiffe://shop/proxy/p1")
	stays("zero://FLEET/ROLE/NAME")
	issue("zero://shop/proxy/p1")
	succeeds(t, os.Chmod(files.Key, 0o644))
	stays("chmod")
	succeeds(t, os.Chmod(files.Key, 0o640))
	if !got(h.Reload())(t) || h.Certificate() == first || h.Damage() != nil || got(h.Reload())(t) {
		t.Error("the new files were not taken exactly once")
	}
}

func TestAnUnlistedCAOfAnOwnPKIHasItsRemedy(t *testing.T) {
	open := func(uri string) *Holder {
		return got(OpenPKI(t.TempDir(), newPKI(t, never).issue(t.TempDir(), uri, got(newKey())(t), always, never)))(t)
	}
	_, err := open("zero://shop/keeper/k1").Peer(shown(t, open("zero://shop/agent/db2?datasource=db2:3306")))
	refused(t, err, api.ForeignIdentity, "agent db2")
	refused(t, err, api.ForeignIdentity, "--trust-ca")
}
