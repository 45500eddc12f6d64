package storage

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
)

// Under returns the settings with a policy's values where they have none. Settings that name a storage keep their access to it.
func (s *Settings) Under(order api.BackupOrder) Settings {
	p, under := order.Policy, *s
	if s.Location == "" {
		under.Config = store.Config{
			Location: p.Storage, Endpoint: cmp.Or(s.Endpoint, p.S3Endpoint), Region: cmp.Or(s.Region, p.S3Region),
			VirtualHost: s.VirtualHost || p.S3VirtualHost, CAFile: cmp.Or(s.CAFile, p.S3CA), VersionsAt: s.VersionsAt,
			AccessKeyID: s.AccessKeyID, Credentials: s.Credentials, CredentialsFrom: s.CredentialsFrom,
		}
		if !s.HasCredentials() {
			under.AccessKeyID, under.Credentials, under.CredentialsFrom = p.S3AccessKeyID, p.S3Credentials, p.S3CredentialsFrom
			under.secretKey = cmp.Or(s.secretKey, reference(p.S3SecretKey))
		}
	}
	if len(s.recipients) == 0 {
		under.recipients = strings.Fields(p.Recipients)
	}
	under.identity, under.carried = cmp.Or(s.identity, reference(p.Identity)), order.Secrets
	return under
}

// HasCredentials reports whether the settings name an access key or a credential source.
func (s *Settings) HasCredentials() bool { return s.AccessKeyID != "" || s.Credentials != "" }

// Elsewhere reports whether the settings name another storage than the policy.
func (s *Settings) Elsewhere(p api.BackupPolicy) bool {
	return s.Location != "" && filepath.Clean(s.Location) != filepath.Clean(p.Storage)
}

// Fingerprint changes when the content of a secret's file does.
func (s *Settings) Fingerprint(lookupEnv func(string) (string, bool), dev bool) (string, error) {
	cfg, err := s.resolve(lookupEnv, dev)
	keys, _ := s.Keys(lookupEnv) // a missing private key is one of the states
	return string(api.Digest(cfg.SecretAccessKey + "\n" + cfg.SessionToken + "\n" + keys.Identities())), err
}

// fromKeepers returns the secret of a reference if the keepers carry it.
func (s *Settings) fromKeepers(ref reference) (string, bool) {
	value, found := s.carried[api.BackupSecret(string(ref))]
	return value, found
}
