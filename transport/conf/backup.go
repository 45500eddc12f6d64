package conf

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	backupPath    = "host_groups[].backup"
	backupSecrets = "${secret:backup.NAME} of the keepers, or ${file:/path} or ${env:NAME} on each agent's host"
	backupLongest = 10 * 365 * 24 * time.Hour
)

// HasBackup reports whether a host group has the section backup, which programs below feature level 16 cannot parse.
func (c *Config) HasBackup() bool {
	return slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.Backup.Storage != "" })
}

// readBackup reads a host group's section backup. The agents judge what needs their hosts or the storage.
func readBackup(group *mapping, name string) api.BackupPolicy {
	m := group.section("backup", backupPath)
	if m == nil {
		return api.BackupPolicy{}
	}
	text := func(key string) string { value, _ := m.text(key); return value }
	period := func(key string) time.Duration {
		d := m.duration(key).or(presetTime(backupPath + "." + key))
		if d > 0 && d < time.Second {
			m.fail(key, "is %s; must be 0 or at least 1s", formatDuration(d))
		}
		return d
	}
	secret := func(key string) string {
		ref := text(key)
		if ref != "" && api.BackupSecret(ref) == "" && checkRef(ref, false) != nil {
			m.fail(key, "must be %s", backupSecrets)
		}
		return ref
	}
	p := api.BackupPolicy{
		HostGroup: name, Enabled: m.boolean("enabled").or(true), Storage: text("storage"),
		S3Endpoint: text("s3_endpoint"), S3Region: text("s3_region"), S3VirtualHost: m.boolean("s3_virtual_host").or(false), S3CA: text("s3_ca"),
		S3AccessKeyID: text("s3_access_key_id"), S3SecretKey: secret("s3_secret_key"),
		S3Credentials: text("s3_credentials"), S3CredentialsFrom: text("s3_credentials_from"), Identity: secret("identity"),
		Every: period("every"), Offset: period("offset"), Retention: period("retention"),
		DrillEvery: period("drill_every"), DrillOffset: period("drill_offset"), PurgeAfter: period("purge_after"),
	}
	recipients := strings.Fields(strings.ReplaceAll(text("recipients"), ",", " "))
	p.Recipients = strings.Join(recipients, " ")
	if p.Recipients != "none" && slices.ContainsFunc(recipients, func(key string) bool { return !strings.HasPrefix(key, "age1") }) {
		m.fail("recipients", "must be public keys, which begin with age1, or none")
	}
	if bucket := strings.HasPrefix(p.Storage, "s3://"); !bucket && !path.IsAbs(p.Storage) || bucket && strings.Contains(p.Storage, "@") {
		m.fail("storage", "must be %s", m.key("storage").Range)
	}
	if strings.Contains(p.S3Endpoint, "@") {
		m.fail("s3_endpoint", "must be %s, without credentials", m.key("s3_endpoint").Range)
	}
	return p
}

// NeedsConfirmation reports whether a policy's retention deletes nothing unless its push confirms it: it is below
// api.ShortRetention, and is not the one that is in force for the group.
func NeedsConfirmation(next api.BackupPolicy, inForce time.Duration) bool {
	return next.Retention > 0 && next.Retention < api.ShortRetention && next.Retention != inForce
}

// RetentionOf returns the retention that is in force for a host group: 0 without a policy, or if the group is among the unconfirmed ones.
func (c *Config) RetentionOf(group string, unconfirmed []string) time.Duration {
	g, known := c.HostGroup(group)
	if !known || slices.Contains(unconfirmed, group) {
		return 0
	}
	return g.Backup.Retention
}
