package api

import (
	"strings"
	"time"
)

// BackupCheck is an operator's request to try a policy on all agents of a host group. It takes a BackupPolicy, and answers
// with a BackupCheckAnswer. If all else passes, it claims an empty archive for the cluster.
const BackupCheck = "BackupCheck"

// BackupExpiry is an operator's read-only request to count the backups that a policy would delete. It takes a BackupPolicy, and
// answers with an ExpiryCount.
const BackupExpiry = "BackupExpiry"

// ShortRetention is the retention below which a new value deletes nothing until it is confirmed.
const ShortRetention = 24 * time.Hour

// Orders from the leader to an agent. All are safe to repeat.
const (
	FollowBackupPolicy = "FollowBackupPolicy" // takes a BackupOrder
	ProbeBackupStorage = "ProbeBackupStorage" // takes a BackupProbe, and answers with a BackupVerdict
	CountExpiry        = "CountExpiry"        // read-only; takes a BackupOrder, and answers with an ExpiryCount
)

// NoBackupPolicy is the id of a policy that is absent or disabled.
const NoBackupPolicy = "none"

// BackupPolicy is the section backup of a host group, with its defaults. It holds references, and no secret.
type BackupPolicy struct {
	HostGroup string `json:"hostGroup"`
	Enabled   bool   `json:"enabled"`
	Storage   string `json:"storage"` // empty: the group has no such section

	S3Endpoint        string `json:"s3Endpoint,omitempty"`
	S3Region          string `json:"s3Region,omitempty"`
	S3VirtualHost     bool   `json:"s3VirtualHost,omitempty"`
	S3CA              string `json:"s3Ca,omitempty"`
	S3AccessKeyID     string `json:"s3AccessKeyId,omitempty"`
	S3SecretKey       string `json:"s3SecretKey,omitempty"`
	S3Credentials     string `json:"s3Credentials,omitempty"`
	S3CredentialsFrom string `json:"s3CredentialsFrom,omitempty"`

	Recipients string `json:"recipients,omitempty"` // separated by spaces
	Identity   string `json:"identity,omitempty"`

	Every       time.Duration `json:"everyNs"`
	Offset      time.Duration `json:"offsetNs"`
	Retention   time.Duration `json:"retentionNs"`
	DrillEvery  time.Duration `json:"drillEveryNs"`
	DrillOffset time.Duration `json:"drillOffsetNs"`
	PurgeAfter  time.Duration `json:"purgeAfterNs"` // 0: no scheduled purge
}

// BackupSecretPrefix begins the names of the only secrets that agents can get.
const BackupSecretPrefix = "backup."

// BackupSecret returns the name in a reference ${secret:backup.NAME}, or "" for any other text.
func BackupSecret(ref string) string {
	if !strings.HasPrefix(ref, "${secret:"+BackupSecretPrefix) || !strings.HasSuffix(ref, "}") {
		return ""
	}
	return ref[len("${secret:") : len(ref)-1]
}

// BackupOrder is a policy with the secrets that the keepers carry for it.
type BackupOrder struct {
	ID      string            `json:"id"` // differs for different policies
	Policy  BackupPolicy      `json:"policy,omitzero"`
	Secrets map[string]string `json:"secrets,omitempty"` // by name
}

// The steps of a BackupProbe.
const (
	ProbeHost   = "host"   // look for programs, and for flags that override the policy
	ProbeWrite  = "write"  // store an object
	ProbeRead   = "read"   // read the objects of Writers
	ProbeDelete = "delete" // delete the agent's own object
	ProbeOwn    = "own"    // find out whether the cluster may add to the archive
)

// BackupProbe has an agent try a policy without following it.
type BackupProbe struct {
	Order   BackupOrder `json:"order"`
	Token   string      `json:"token"` // names the objects of one check
	Step    string      `json:"step"`
	Writers []string    `json:"writers,omitempty"` // addresses of datasources
}

// BackupVerdict says whether an agent could follow a policy.
type BackupVerdict struct {
	Address string   `json:"address"`
	Problem string   `json:"problem,omitempty"`
	Notes   []string `json:"notes,omitempty"`
}

// BackupCheckAnswer has a verdict for each server of the host group.
type BackupCheckAnswer struct {
	ID      string          `json:"id"` // that agents report once they follow the policy
	Servers []BackupVerdict `json:"servers"`
	// ConfirmedID takes the place of ID if the push confirms the retention. It is empty if there is nothing to confirm.
	ConfirmedID string `json:"confirmedId,omitempty"`
}

// ExpiryCount says how many of a repository's full backups a retention no longer covers.
type ExpiryCount struct {
	Backups int `json:"backups"`
	Expired int `json:"expired"`
}
