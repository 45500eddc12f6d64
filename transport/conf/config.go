package conf

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Options change how a document is checked.
type Options struct {
	// Dev is development mode: literal and empty passwords are accepted, the
	// literal ones with a warning.
	Dev bool
}

// Config is a checked configuration. Every default is filled in. It must not be
// changed: proxies share it between connections.
type Config struct {
	// Name is basic.config_name, the name of the cluster.
	Name string
	// SlowLogTime is the duration above which a proxy logs a statement.
	SlowLogTime time.Duration
	// PushWhenFail keeps a pushed version live even if a proxy refuses it.
	PushWhenFail bool
	StopService  StopService
	// Switch holds the global rules. Each HostGroup holds its own effective rules.
	Switch     Switch
	HostGroups []HostGroup
	Users      []User
	// Warnings are findings that do not make the document invalid, in the order
	// of lines.
	Warnings []Issue
	// ReadsWithoutLease is how long a proxy serves reads after its lease has ended and no keeper answers. It is
	// [Forever] if the operator accepts any staleness, and 0 if neither the document nor its edition says.
	ReadsWithoutLease time.Duration
	// UnpinAfterRoutines lets a session share its connection again after routines that have left nothing there.
	UnpinAfterRoutines bool
	// Edition has selected the [Defaults]. It is 0 if the document has none.
	Edition int
	// Notify lists the receivers of messages. It is nil without that key, which needs feature level 20.
	Notify []Receiver
	// ServiceAddress is the IP:port that one proxy holds, or "". It needs feature level 21.
	ServiceAddress string

	digest    string
	routing   bool    // the document has a switch of feature level 13. Older programs cannot parse it even if it is false
	newer     bool    // the same for newerKeys
	later     bool    // see HasLaterValues
	doubts    []Issue // see Doubts
	ambiguous []Issue // see CheckUnits

	explicit map[string]explicitValues // by Default.Key
}

// StopService says when a proxy takes itself out of service.
type StopService struct {
	// Enabled is false if the section is absent. The other fields are then ignored.
	Enabled bool
	// Active is the key enabled. Without it the section changes nothing.
	Active bool
	// CloseMySQL: close the MySQL port too (offline_on_lost_keeper).
	CloseMySQL bool
	// RejectedSwitches is the number of refusals in a row after which a group
	// counts as down, at least 1.
	RejectedSwitches int
	// DownGroups is how many groups must be down, at least 1.
	DownGroups int
	// Recover: return to service when all groups answer again.
	Recover bool
}

// HostGroup is a primary and its replicas.
type HostGroup struct {
	Name string
	// Write are the datasources that can be the primary, by index.
	Write []Datasource
	// Observers are the addresses in Write that acknowledge nothing until an operator promotes one.
	Observers []string
	// Read are the servers that serve reads; it may be empty.
	Read []ReadSource
	// ActiveWrite is the first primary of a new group, 0 if the document has
	// none. For a group that exists see [Remap].
	ActiveWrite int
	// EnableSwitch lets proxies and the detector request a switch.
	EnableSwitch bool
	// MaxConn limits a proxy's connections to a datasource. InitConn is how many it opens in advance.
	MaxConn, InitConn int
	// User and Password are the backend account for probes and warm-up.
	User     string
	Password Ref
	// TLS encrypts the proxies' connections to the datasources. TLSCA is a file on the proxies' hosts. Without TLSCA,
	// a datasource proves its certificate with the account's password.
	TLS   bool
	TLSCA string
	// TLSAuthority is a CA's certificate in base64. Without TLS, it encrypts those connections too.
	TLSAuthority string
	// Switch has the group's rules, overrides applied.
	Switch Switch
	// Flavor is api.FlavorMariaDB or api.FlavorMySQL. It is empty if the document has none, which means MariaDB.
	Flavor string
	// ClientAddress tells the servers each client's address, with the PROXY protocol.
	ClientAddress bool
	// ClientAddressAuto limits ClientAddress to the proxies on database hosts, which the agents list in proxy_protocol_networks.
	ClientAddressAuto bool
	// Pool shares connections to the primary between clients. MaxConn and InitConn apply only with Pool.
	Pool bool
	// Backup is zero without that section.
	Backup api.BackupPolicy
	// Settings are the servers' options, as package tuning names them. It is nil without that section.
	Settings map[string]string
	// ServerAccounts lets the ordinary accounts of the servers log in without a configured password.
	ServerAccounts bool

	activeGiven, poolGiven, accountsGiven bool
}

// User is an account that clients log in with.
type User struct {
	Name     string
	Password Ref
	// HostGroup is the name of an existing host group.
	HostGroup string
	// MaxConnections is per proxy.
	MaxConnections int
	// RequireTLS refuses logins that are not encrypted.
	RequireTLS bool
	// BackendUser and BackendPassword are the account on the backend: the
	// user's own unless Mapped.
	BackendUser     string
	BackendPassword Ref
	Mapped          bool
	// SecondPassword is accepted beside Password during a rotation; it may be empty.
	SecondPassword Ref
	// PasswordHashed: both passwords are hashes of mysql_native_password.
	PasswordHashed bool
	// Listed: the user is one of an entry's names, and both passwords are in tables (see [Ref.ResolveTable]).
	Listed bool
	// Networks are where the user may connect from: sorted prefixes and "socket", with commas between them. Empty: anywhere.
	Networks string
	// ReadSplit sends plain reads to the host group's Read servers. They may miss the writes of the last MaxStaleness.
	ReadSplit    bool
	MaxStaleness time.Duration
	// SplitTransactions extends ReadSplit to the reads of read-only transactions.
	SplitTransactions bool
	// Replay runs the user's open transactions again when their server is lost.
	Replay bool
	// ReadBinlog lets the user read the primary's binary log through a proxy.
	ReadBinlog bool
	// ServerOwned: the entry has no password, and only sets keys for an account of HostGroup.ServerAccounts.
	ServerOwned bool
}

// HostGroup is the host group of that name.
func (c *Config) HostGroup(name string) (*HostGroup, bool) {
	i := slices.IndexFunc(c.HostGroups, func(g HostGroup) bool { return g.Name == name })
	if i < 0 {
		return nil, false
	}
	return &c.HostGroups[i], true
}

// User is the user of that name.
func (c *Config) User(name string) (*User, bool) {
	i := slices.IndexFunc(c.Users, func(u User) bool { return u.Name == name })
	if i < 0 {
		return nil, false
	}
	return &c.Users[i], true
}

// Digest is [Digest] of the document that c was parsed from.
func (c *Config) Digest() string { return c.digest }

// Digest identifies a document: SHA-256 of its bytes, in hexadecimal.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// Addresses are the addresses of the write list, by index.
func (g *HostGroup) Addresses() []string {
	addresses := make([]string, len(g.Write))
	for i, ds := range g.Write {
		addresses[i] = ds.Address
	}
	return addresses
}

// GivenActive is active_write as [Remap] takes it: -1 if the document has none.
func (g *HostGroup) GivenActive() int {
	if !g.activeGiven {
		return -1
	}
	return g.ActiveWrite
}

// Datasource is the datasource at an index of the write list.
func (g *HostGroup) Datasource(index int) (Datasource, bool) {
	if index < 0 || index >= len(g.Write) {
		return Datasource{}, false
	}
	return g.Write[index], true
}

// IndexOf is the index of a canonical address in the write list, or -1.
func (g *HostGroup) IndexOf(address string) int {
	return slices.IndexFunc(g.Write, func(ds Datasource) bool { return ds.Address == address })
}
