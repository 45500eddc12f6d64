package api

// Requests that replace keys and CAs. All need a certificate.
const (
	// TrustRenew confirms the caller's key and certificates, and returns the certificates that it lacks.
	TrustRenew = "TrustRenew"
	// TrustRotateKeys makes daemons replace their keys.
	TrustRotateKeys = "TrustRotateKeys"
	// TrustRotateCA adds a CA that signs from now on. The leader retires the others when every identity has confirmed it.
	TrustRotateCA = "TrustRotateCA"
	// TrustRotation has no body, and is answered by a [RotationAnswer].
	TrustRotation = "TrustRotation"
	// TrustAuthorityFetch has no body. One keeper asks another for the CAs' keys, and gets an [AuthorityAnswer].
	TrustAuthorityFetch = "TrustAuthorityFetch"
)

// RenewRequest is the body of TrustRenew. The connection may be older than the key, so the request proves the key itself.
type RenewRequest struct {
	Certificates [][]byte `json:"certificates"`      // of the key in use, in DER
	Signature    []byte   `json:"signature"`         // of Request, by that key
	Request      []byte   `json:"request,omitempty"` // a certificate request for the next key
	Extend       bool     `json:"extend,omitempty"`  // certify the key in use again, with a new date
	Problem      string   `json:"problem,omitempty"` // why the caller cannot store or read its files
}

// RenewAnswer answers TrustRenew. It is empty if the caller lacks nothing.
type RenewAnswer struct {
	Certificates [][]byte `json:"certificates,omitempty"`
	Roster       Roster   `json:"roster,omitzero"`
}

// RotateKeysRequest is the body of TrustRotateKeys. An empty one means every daemon.
type RotateKeysRequest struct {
	Role string `json:"role,omitempty"`
	Name string `json:"name,omitempty"`
}

// RotateCARequest is the body of TrustRotateCA.
type RotateCARequest struct {
	Authority string `json:"authority"` // the new CA's private key and certificate in PEM
}

// RotationAnswer answers TrustRotateKeys, TrustRotateCA and TrustRotation.
type RotationAnswer struct {
	Fleet       string      `json:"fleet"`
	Authorities []string    `json:"authorities"`        // the trusted CAs' hashes; the last one signs
	Signs       bool        `json:"signs"`              // the leader has that CA's key
	External    bool        `json:"external,omitempty"` // the CAs are those of an own PKI
	OldKeys     []Straggler `json:"oldKeys,omitempty"`  // daemons that have yet to replace their keys
	OldCA       []Straggler `json:"oldCA,omitempty"`    // identities that have yet to confirm the new CA
}

// Straggler is an identity for which a rotation waits.
type Straggler struct {
	Identity
	Problem string `json:"problem,omitempty"` // as it has reported
}

// AuthorityAnswer answers TrustAuthorityFetch.
type AuthorityAnswer struct {
	Authorities []string `json:"authorities,omitempty"` // each is a CA's private key and certificate in PEM
}

// KeyIndex shortens an Identity.Key to its index in Roster.Keys.
func KeyIndex(key string) string { return key[:min(len(key), 16)] }
