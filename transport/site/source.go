package site

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// Channel names the replication channel, on MariaDB the connection, from a standby's primary to its source.
const Channel = "zero_source"

// Unapplied begins the names of the relay log files that a promotion has kept, because it could not apply them.
const Unapplied = "zero-unapplied-"

// UserPrefix begins the name of each User.
const UserPrefix = "zero_site_"

// maxUser is MySQL's limit for the name of an account.
const maxUser = 32

// User names the account with which each of a group's two sites reads the other's change feed. Each group has its own, because
// a proxy chooses the group by the user. Only a shortened name has the full length, so it equals no other group's plain one.
func User(group string) string {
	name := UserPrefix + group
	if len(name) < maxUser {
		return name
	}
	sum := sha256.Sum256([]byte(group))
	tail := "_" + hex.EncodeToString(sum[:5])
	return name[:maxUser-len(tail)] + tail
}

// IsUser reports whether a name is reserved for the User of some group.
func IsUser(name string) bool { return strings.HasPrefix(name, UserPrefix) }

// PasswordSecret names the keepers' secret with User's password, which is the same at both sites.
func PasswordSecret(group string) string { return group + ".site-password" }

// Source is where a standby's primary replicates from, always over TLS.
type Source struct {
	Addresses []string `json:"addresses"` // the other site's proxies, or the outside server
	User      string   `json:"user"`
	Password  string   `json:"password"`
	CA        string   `json:"ca,omitempty"` // PEM; empty: the certificate is not verified
	Outside   bool     `json:"outside,omitempty"`
	// Revision rises with each change, so that Digest can leave out the password.
	Revision uint64 `json:"revision,omitempty"`
}

// VerifiesName reports whether the certificate must name the address's host. An outside source's CA may sign for strangers too,
// whereas a fleet's list has its proxies' own certificates.
func (s Source) VerifiesName() bool { return s.Outside && s.CA != "" }

// Digest identifies the settings. It is empty for no source.
func (s Source) Digest() string {
	if len(s.Addresses) == 0 {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %v %d", s.Addresses, s.User, s.CA, s.Outside, s.Revision))
	return hex.EncodeToString(sum[:8])
}

// Ways of making the first copy.
const (
	ByClone  = "clone"
	ByBackup = "backup"
	ByDump   = "dump"
)

// Copy says how a standby gets its first copy.
type Copy struct {
	By      string `json:"by,omitempty"`      // empty: ByClone from a fleet, and ByDump from an outside source
	Storage string `json:"storage,omitempty"` // of ByBackup; empty: that of the other site's backup policy
}
