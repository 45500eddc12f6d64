package api

import "time"

// Requests from an operator about trust. All but TrustStatus need a certificate, in every mode.
const (
	TrustStatus = "TrustStatus"
	TrustToken  = "TrustToken"
	TrustIssue  = "TrustIssue"
	TrustRevoke = "TrustRevoke"
	TrustClose  = "TrustClose"
	TrustReopen = "TrustReopen"
	TrustAllow  = "TrustAllow"
)

// TrustReport asks one keeper for its CA and its plain callers. The leader sends it, and gets a [KeeperTrust].
const TrustReport = "TrustReport"

// TrustSummary is the part of a cluster's view that concerns trust.
type TrustSummary struct {
	Mode    TrustMode `json:"mode"`
	Fleet   string    `json:"fleet,omitempty"`
	Version uint64    `json:"version,omitempty"` // of the roster; 0: trust has not begun
}

// TrustStatusAnswer answers TrustStatus, which has no body.
type TrustStatusAnswer struct {
	TrustSummary
	Authorities []string       `json:"authorities,omitempty"` // the trusted CAs' hashes; the last one signs
	Identities  []Enrolment    `json:"identities"`            // by role and name
	Tokens      []PendingToken `json:"tokens,omitempty"`
	Plain       PlainRule      `json:"plain,omitzero"`
	Keepers     []KeeperTrust  `json:"keepers,omitempty"`
	Obstacles   CloseObstacles `json:"obstacles,omitzero"` // what TrustClose would refuse now; empty in a closed fleet
	Problem     string         `json:"problem,omitempty"`  // the keepers have different CAs, or why trust has not begun
	Barred      []Identity     `json:"barred,omitempty"`   // names that no key admits; Key is the entry of Roster.Revoked, and all that a restore leaves
}

// Enrolment is one key that the roster knows.
type Enrolment struct {
	Identity
	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires,omitzero"`
	Revoked time.Time `json:"revoked,omitzero"`
	Adopted bool      `json:"adopted,omitempty"` // the roster first saw the certificate on a link, and did not issue it
	Holds   uint64    `json:"holds,omitempty"`   // the roster version that a daemon has confirmed to this leader
	By      string    `json:"by,omitempty"`      // the operator who issued the certificate or its token
	// Rotated is when a daemon confirmed the key that it uses now. Current is the first half of that key's SHA-256. Both are empty for the first key.
	Rotated time.Time `json:"rotated,omitzero"`
	Current string    `json:"current,omitempty"`
	// RetiredCA says that the last certificate that the keepers know is of a retired CA. After a restore its holder may have a later one.
	RetiredCA bool `json:"retiredCA,omitempty"`
	// Ends is when a daemon's or a client's certificate from an own PKI expires. Only peers with strict expiry refuse it then.
	Ends time.Time `json:"ends,omitzero"`
	// Replaced says that the daemon has gone on to another key from an own PKI.
	Replaced bool `json:"replaced,omitempty"`
}

// PendingToken is a join secret that can still be used.
type PendingToken struct {
	Role    string    `json:"role"`
	Name    string    `json:"name,omitempty"` // empty: the secret of a first join file, which serves any name
	Expires time.Time `json:"expires"`
	By      string    `json:"by,omitempty"` // the operator who made it
	// Standing says that the secret does not expire. Expires is then in the year 2262.
	Standing bool   `json:"standing,omitempty"`
	Cluster  string `json:"cluster,omitempty"` // the only one that a proxy may claim
}

// KeeperTrust is what one keeper says of itself.
type KeeperTrust struct {
	Name      string        `json:"name"`
	Error     string        `json:"error,omitempty"`     // why the keeper did not answer
	Identity  *Identity     `json:"identity,omitempty"`  // nil: it has no certificate
	Authority string        `json:"authority,omitempty"` // hash of the CA that signs, by its roster
	JoinCA    string        `json:"joinCA,omitempty"`    // hash of the CA whose key is in its join file
	Signs     bool          `json:"signs,omitempty"`     // it has that CA's key
	Holds     uint64        `json:"holds,omitempty"`     // version of its stored roster
	Mode      TrustMode     `json:"mode,omitempty"`      // of that roster
	Callers   []PlainCaller `json:"callers,omitempty"`
	Unlisted  bool          `json:"unlisted,omitempty"` // it had no room for further callers
	Unknown   []Identity    `json:"unknown,omitempty"`  // certificates that it has verified, and that the roster lacks
}

// The protocols of a PlainCaller.
const (
	PlainFrames = "frames" // op 2, after a Hello
	PlainOp0    = "op0"
	PlainZabbix = "zabbix"
)

// PlainCaller is a source that a keeper has recently served without a certificate.
type PlainCaller struct {
	Protocol string    `json:"protocol"`
	From     string    `json:"from"`           // an IP address
	Role     string    `json:"role,omitempty"` // as its Hello declared
	Name     string    `json:"name,omitempty"`
	IDs      []string  `json:"ids,omitempty"`     // of op 0: each section id that it used begins with one of these
	More     bool      `json:"more,omitempty"`    // IDs has prefixes, because the ids were too many to list
	Command  bool      `json:"command,omitempty"` // a proxy or an agent takes orders over an open plain link
	Keeper   string    `json:"keeper,omitempty"`
	Last     time.Time `json:"last"`            // by the clock of the keeper that answers
	AgeMs    int64     `json:"ageMs,omitempty"` // since Last
}

// CloseObstacles lists who would be locked out by closing. It is also the Data, in JSON, of TrustClose's refusal with Conflict.
type CloseObstacles struct {
	Unenrolled []Identity      `json:"unenrolled,omitempty"` // registered daemons without a certificate
	Callers    []PlainCaller   `json:"callers,omitempty"`    // that the rule would not let pass
	Silent     []string        `json:"silent,omitempty"`     // keepers that did not answer, so that their callers are unknown
	Proposed   []PlainSections `json:"proposed,omitempty"`   // would let the op-0 callers pass
}

// TokenRequest is the body of TrustToken. A new token for a role and name replaces an unused one.
type TokenRequest struct {
	Role       string `json:"role"` // keeper, proxy, agent, node or tunnel
	Name       string `json:"name"`
	Cluster    string `json:"cluster,omitempty"`    // if set, a proxy must claim it
	Datasource string `json:"datasource,omitempty"` // if set, an agent must claim it
	Node       bool   `json:"node,omitempty"`       // a proxy may also act as a node
	// Replace is for a host that lost its disk. The token's use revokes the key that has the name or the datasource.
	Replace bool  `json:"replace,omitempty"`
	ValidMs int64 `json:"validMs,omitempty"` // 0: 24 hours
	// Standing asks for a secret for all agents, or all proxies of Cluster, that does not expire. It has no Name, and withdraws the former one.
	Standing bool `json:"standing,omitempty"`
	// Digest, with Standing, gives new keepers a secret that exists already. The answer then has no token.
	Digest string `json:"digest,omitempty"`
}

// TokenAnswer answers TrustToken.
type TokenAnswer struct {
	Token   string    `json:"token"` // one line; saved as a file, it is a join file
	Expires time.Time `json:"expires"`
}

// IssueRequest is the body of TrustIssue.
type IssueRequest struct {
	Role     string   `json:"role"` // operator, viewer or client
	Name     string   `json:"name"`
	Prefixes []string `json:"prefixes,omitempty"` // of a client
	Request  []byte   `json:"request"`            // a certificate request in DER
	// Replace revokes the name's other keys. Without it a name that is taken is refused, unless the caller renews its own.
	Replace bool `json:"replace,omitempty"`
	// Standing gives an operator or a viewer a certificate that does not expire.
	Standing bool `json:"standing,omitempty"`
}

// IssueAnswer answers TrustIssue.
type IssueAnswer struct {
	Certificate []byte    `json:"certificate"` // DER
	Roster      Roster    `json:"roster"`
	Expires     time.Time `json:"expires,omitzero"`
}

// RevokeRequest is the body of TrustRevoke.
type RevokeRequest struct {
	Role    string `json:"role"`
	Name    string `json:"name"`              // empty: withdraw the secret of the role's first join file
	Cluster string `json:"cluster,omitempty"` // needed if proxies of several clusters have the name
	Key     string `json:"key,omitempty"`     // only this key of the name, which the roster need not know
	Force   bool   `json:"force,omitempty"`   // even a primary's agent, the last proxy, a needed keeper or the caller
	Bar     bool   `json:"bar,omitempty"`     // also refuse every other key that an own PKI gives the name
}

// RevokeAnswer answers TrustRevoke.
type RevokeAnswer struct {
	Revoked []Identity `json:"revoked"`
	Tokens  int        `json:"tokens,omitempty"` // how many unused tokens were withdrawn
	// What a revoked operator has issued, directly or through other operators, stays valid.
	Issued       []Identity     `json:"issued,omitempty"`
	IssuedTokens []PendingToken `json:"issuedTokens,omitempty"`
	Barred       bool           `json:"barred,omitempty"`    // no key admits the name
	Renewable    bool           `json:"renewable,omitempty"` // an own PKI's next key for the name would be admitted
}

// CloseRequest is the body of TrustClose. Its rule is added to the stored one.
type CloseRequest struct {
	Allow PlainRule `json:"allow,omitzero"`
	// QuietMs is how long a plain caller must have been gone; 0: ten minutes. Keepers remember callers for a day.
	QuietMs int64 `json:"quietMs,omitempty"`
	Force   bool  `json:"force,omitempty"` // close in spite of obstacles, and lock those callers out
}

// ReopenRequest is the body of TrustReopen.
type ReopenRequest struct {
	Mode TrustMode `json:"mode,omitempty"` // mixed, which is the default, or open
}

// AllowRequest is the body of TrustAllow, which changes the PlainRule in any mode.
type AllowRequest struct {
	Add    []PlainSections `json:"add,omitempty"`    // each replaces the entry of its network
	Remove []string        `json:"remove,omitempty"` // networks
	Zabbix *bool           `json:"zabbix,omitempty"` // nil: unchanged
	Unbar  *Identity       `json:"unbar,omitempty"`  // role, name and cluster: admit new keys of this barred name again
}

// ModeAnswer answers TrustClose, TrustReopen and TrustAllow.
type ModeAnswer struct {
	TrustSummary
	Plain PlainRule `json:"plain,omitzero"`
	// Behind names the daemons that had not confirmed the change after a few seconds. Each gets it when it is back.
	Behind []string `json:"behind,omitempty"`
}
