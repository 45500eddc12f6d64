package api

// The requests by which a daemon gets its certificate and follows the roster.
const (
	// TrustEnrol exchanges a join secret for a certificate. It and HostJoin are the only requests of a TLS caller without a certificate.
	TrustEnrol = "TrustEnrol"
	// TrustSync confirms the caller's roster, and waits for a newer one.
	TrustSync = "TrustSync"
)

// TrustMode says whom a fleet lets in. The empty mode counts as TrustOpen.
type TrustMode string

// The modes of a fleet.
const (
	TrustOpen   TrustMode = "open"   // no link needs a certificate
	TrustMixed  TrustMode = "mixed"  // enrolled programs use TLS, and others may still call without it
	TrustClosed TrustMode = "closed" // every caller needs a certificate, except as the roster's Plain allows
)

// Identity is what a certificate of the fleet says of its holder.
type Identity struct {
	Fleet      string   `json:"fleet"`
	Role       string   `json:"role"`
	Name       string   `json:"name"`
	Cluster    string   `json:"cluster,omitempty"`    // of a proxy
	Datasource string   `json:"datasource,omitempty"` // of an agent: the Address of its Hello
	Node       bool     `json:"node,omitempty"`       // a proxy may also act as a node
	Prefixes   []string `json:"prefixes,omitempty"`   // of a client: its sections' ids begin with one of these
	Key        string   `json:"key,omitempty"`        // SHA-256 of the first public key, in hex; rotation keeps it
	Lapses     bool     `json:"lapses,omitempty"`     // of a proxy with a standing secret: keepers accept the key only while they list it

	// Accounts makes a proxy a local proxy, which serves only these accounts, with commas between them, and has no vote.
	Accounts string `json:"accounts,omitempty"`
}

// Roster is what each program must know to judge a peer without the keepers. It holds no secret.
type Roster struct {
	Fleet string `json:"fleet"`
	// Version rises with each change. The roster of a join file has version 0.
	Version     uint64    `json:"version"`
	Mode        TrustMode `json:"mode"`
	Authorities [][]byte  `json:"authorities"`       // the trusted CAs' certificates in DER; the last one signs
	Revoked     []string  `json:"revoked,omitempty"` // each is an Identity.Key, or an entry of trust.NextBar
	Plain       PlainRule `json:"plain,omitzero"`
	// Keys says, by KeyIndex, which key a daemon uses. A daemon that still may use its first key has no entry.
	Keys map[string]KeyState `json:"keys,omitempty"`
	// Began is when the fleet's first roster was stored, in unix nanoseconds.
	Began int64       `json:"began,omitempty"`
	Seal  *RosterSeal `json:"seal,omitempty"` // nil in version 0
}

// RosterSeal is a keeper's signature of a roster. Keepers that have lost their state believe only a sealed roster.
type RosterSeal struct {
	Digest    string   `json:"digest"`          // SHA-256 of the roster's other members, in hex
	Chain     [][]byte `json:"chain,omitempty"` // the keeper's certificates in DER
	Signature []byte   `json:"signature,omitempty"`
}

// KeyState is the key that a daemon has confirmed last. A handshake with an earlier one is refused.
type KeyState struct {
	Generation uint64 `json:"generation,omitempty"` // the number of rotations so far
	Digest     string `json:"digest,omitempty"`     // the first half of the public key's SHA-256, in hex; empty for the first key
	Due        bool   `json:"due,omitempty"`        // the daemon must replace this key
}

// PlainRule lists the callers without a certificate that a closed fleet still serves.
type PlainRule struct {
	Sections []PlainSections `json:"sections,omitempty"`
	Zabbix   bool            `json:"zabbix,omitempty"` // the keepers' port takes plain Zabbix frames
}

// PlainSections lets one network use op 0.
type PlainSections struct {
	From     string   `json:"from"`               // a network in CIDR notation
	Prefixes []string `json:"prefixes,omitempty"` // of the sections' ids; none allows every id
}

// EnrolRequest is the body of TrustEnrol.
type EnrolRequest struct {
	Secret  string   `json:"secret"`  // of a join file or a token
	Request []byte   `json:"request"` // a certificate request in DER, which proves the key
	Claim   Identity `json:"claim"`   // role, name, and cluster or datasource
}

// EnrolAnswer answers TrustEnrol.
type EnrolAnswer struct {
	Certificate []byte `json:"certificate"` // DER
	Roster      Roster `json:"roster"`
}

// SyncRequest is the body of TrustSync.
type SyncRequest struct {
	Holds Roster `json:"holds"` // the roster that the caller has stored
}

// SyncAnswer answers TrustSync: at once if the caller's roster is outdated, and otherwise after a change or a few seconds.
type SyncAnswer struct {
	Roster *Roster `json:"roster,omitempty"` // nil: the caller's is current
}
