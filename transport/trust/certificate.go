package trust

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	scheme  = "zero"
	maxName = 255
)

var (
	roles     = []string{api.RoleKeeper, api.RoleProxy, api.RoleNode, api.RoleAgent, api.RoleOperator, api.RoleViewer, api.RoleClient}
	fleetName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?){0,3}$`)
)

// certificate is a parsed certificate of one program or person.
type certificate struct {
	*x509.Certificate
	identity   api.Identity
	digest     string // of the public key
	generation uint64 // 0 for the first key

	paths  [][]*x509.Certificate // to a root, without dates; identify sets them
	period period                // judge sets it
}

// replacedBy reports whether the daemon has confirmed a later key, or another key of the same generation.
func (c certificate) replacedBy(current api.KeyState) bool {
	return c.generation < current.Generation || c.generation == current.Generation && !strings.HasPrefix(c.digest, current.Digest)
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// Hash names a CA by its certificate in DER, as join files do.
func Hash(certificate []byte) string { return digest(certificate) }

// IdentityOf reads the identity in a certificate in DER. It does not verify the certificate.
func IdentityOf(der []byte) (api.Identity, error) {
	c, err := parseCertificate(der)
	return c.identity, err
}

// ParseRequest checks the signature of a certificate request. It returns the public key, and the Identity.Key that Sign will give it.
func ParseRequest(der []byte) (crypto.PublicKey, string, error) {
	request, err := x509.ParseCertificateRequest(der)
	if err == nil {
		err = request.CheckSignature()
	}
	if err != nil {
		return nil, "", api.Errorf(api.BadRequest, "the certificate request is not valid: %v", err)
	}
	canonical, err := x509.MarshalPKIXPublicKey(request.PublicKey)
	if err != nil {
		return nil, "", api.Errorf(api.BadRequest, "the certificate request has an unusable key: %v", err)
	}
	return request.PublicKey, digest(canonical), nil
}

func parseCertificate(der []byte) (certificate, error) {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return certificate{}, fmt.Errorf("the certificate cannot be read: %w", err)
	}
	return readCertificate(c)
}

func readCertificate(c *x509.Certificate) (certificate, error) {
	ours := slices.DeleteFunc(slices.Clone(c.URIs), func(u *url.URL) bool { return u.Scheme != scheme })
	if len(ours) != 1 {
		return certificate{}, fmt.Errorf("the certificate of %q has %d URIs of the form zero://FLEET/ROLE/NAME, and needs one", c.Subject.CommonName, len(ours))
	}
	uri := ours[0]
	query, err := url.ParseQuery(uri.RawQuery)
	if err != nil {
		return certificate{}, fmt.Errorf("the certificate's URI %q cannot be read: %w", uri, err)
	}
	out := certificate{Certificate: c, digest: digest(c.RawSubjectPublicKeyInfo)}
	role, name, _ := strings.Cut(strings.TrimPrefix(uri.Path, "/"), "/")
	out.identity = api.Identity{
		Fleet: uri.Host, Role: role, Name: name, Key: out.digest,
		Cluster: query.Get("cluster"), Datasource: query.Get("datasource"), Node: query.Get("node") == "true", Prefixes: query["prefix"],
		Lapses: query.Get("lapses") == "true", Accounts: query.Get("accounts"),
	}
	if query.Has("generation") {
		out.identity.Key = query.Get("first")
		out.generation, err = strconv.ParseUint(query.Get("generation"), 10, 63)
		if err != nil || !isDigest(out.identity.Key) {
			return certificate{}, fmt.Errorf("the certificate's URI %q has a bad generation or first key", uri)
		}
	}
	if err := checkIdentity(out.identity); err != nil {
		return certificate{}, fmt.Errorf("the certificate's URI %q is not valid: %w", uri, err)
	}
	return out, nil
}

func uriOf(id api.Identity, generation uint64) *url.URL {
	query := url.Values{"prefix": id.Prefixes}
	if id.Cluster != "" {
		query.Set("cluster", id.Cluster)
	}
	if id.Datasource != "" {
		query.Set("datasource", id.Datasource)
	}
	if id.Node {
		query.Set("node", "true")
	}
	if id.Accounts != "" {
		query.Set("accounts", id.Accounts)
	}
	if id.Lapses {
		query.Set("lapses", "true")
	}
	if generation > 0 {
		query.Set("generation", strconv.FormatUint(generation, 10))
		query.Set("first", id.Key)
	}
	return &url.URL{Scheme: scheme, Host: id.Fleet, Path: "/" + id.Role + "/" + id.Name, RawQuery: query.Encode()}
}

func checkFleet(fleet string) error {
	if !fleetName.MatchString(fleet) {
		return fmt.Errorf("the fleet's name %q must look like a host name in lower case, such as shop-eu", fleet)
	}
	return nil
}

func checkIdentity(id api.Identity) error {
	switch {
	case !slices.Contains(roles, id.Role):
		return fmt.Errorf("the role %q is none of %s", id.Role, strings.Join(roles, ", "))
	case id.Name == "" || len(id.Name) > maxName || !utf8.ValidString(id.Name) || strings.ContainsFunc(id.Name, unicode.IsControl):
		return fmt.Errorf("the name %q must have 1 to %d bytes of text", id.Name, maxName)
	}
	return checkFleet(id.Fleet)
}

func isDigest(s string) bool {
	return len(s) == 2*sha256.Size && strings.Trim(s, "0123456789abcdef") == ""
}

// expires reports whether certificates of the role carry a date that keepers check.
func expires(role string) bool { return role == api.RoleOperator || role == api.RoleViewer }

// The dates of a certificate that never expires. RFC 5280 reserves the second one for that.
var (
	always = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	never  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// undated returns a copy that x509's verification finds valid at any time. The signature covers the raw bytes, which stay.
func undated(c *x509.Certificate) *x509.Certificate {
	out := *c
	out.NotBefore, out.NotAfter = always, never
	return &out
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(undated(c))
	}
	return pool
}

// maxChain bounds the work that a stranger's certificates cause.
const maxChain = 10

func parseChain(ders [][]byte) (chain []*x509.Certificate, err error) {
	if len(ders) == 0 || len(ders) > maxChain {
		return nil, fmt.Errorf("the chain has %d certificates, and may have 1 to %d", len(ders), maxChain)
	}
	for _, der := range ders {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, c)
	}
	return chain, nil
}

// verify returns the last certificate of the chain that is for the proved key and leads to a root.
// While a CA is replaced, a chain holds one certificate from each CA for the same key.
func verify(chain []*x509.Certificate, roots *x509.CertPool) (*x509.Certificate, error) {
	c, _, err := verifyPaths(chain, roots)
	return c, err
}

// verifyPaths is verify with that certificate's paths to the roots.
func verifyPaths(chain []*x509.Certificate, roots *x509.CertPool) (_ *x509.Certificate, paths [][]*x509.Certificate, err error) {
	if len(chain) == 0 || len(chain) > maxChain {
		return nil, nil, fmt.Errorf("the chain has %d certificates, and may have 1 to %d", len(chain), maxChain)
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: poolOf(chain[1:]), CurrentTime: always, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, c := range slices.Backward(chain) {
		if !sameKey(c, chain[0]) {
			continue
		}
		if paths, err = undated(c).Verify(options); err == nil {
			return c, paths, nil
		}
	}
	return nil, nil, err
}

func sameKey(a, b *x509.Certificate) bool {
	return slices.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

func certifies(c *x509.Certificate, key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(c.PublicKey)
}
