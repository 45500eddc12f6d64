package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/literal"
)

// daemonPrefix begins the names of a daemon's flags.
const daemonPrefix = "backup-"

// Settings name a storage, and say how to get at it.
type Settings struct {
	store.Config // without its secrets
	secretKey    reference
	sessionToken reference
	identity     reference
	recipients   []string          // only for a daemon
	carried      map[string]string // a policy's secrets, by name

	prefix string // of the flags' names
}

// rows is the table of settings, under zeroctl's names.
func (s *Settings) rows() []settings.Flag {
	return []settings.Flag{
		{Name: "storage", Value: &s.Location, Arg: "location", Usage: "backup repository: an existing directory's absolute path, or s3://bucket/prefix"},
		{Name: "s3-endpoint", Value: &s.Endpoint, Arg: "url", Usage: "address of the S3 service, as https://host:port"},
		{Name: "s3-region", Value: &s.Region, Arg: "name", Usage: "region of the bucket"},
		{Name: "s3-virtual-host", Value: &s.VirtualHost, Usage: "put the bucket into the host name instead of the path"},
		{Name: "s3-ca", Value: &s.CAFile, Arg: "file", Usage: "CA of the S3 service's certificate, PEM (default: the system's CAs)"},
		{Name: "s3-access-key-id", Value: &s.AccessKeyID, Arg: "id", Usage: "access key of the S3 service"},
		{Name: "s3-secret-key-ref", Value: &s.secretKey, Arg: "reference", Usage: "secret of the access key, read at the start: ${file:/path} or ${env:NAME}"},
		{Name: "s3-session-token-ref", Value: &s.sessionToken, Arg: "reference", Usage: "token of a temporary access key, read at the start"},
		{Name: "s3-credentials", Value: &s.Credentials, Arg: "source", Usage: "in place of an access key: environment, file, web-identity, container or instance"},
		{Name: "s3-credentials-from", Value: &s.CredentialsFrom, Arg: "location", Usage: "the credential source's file, or its service as http[s]://host:port"},
		{Name: "identity-ref", Value: &s.identity, Arg: "reference", Usage: "private keys that read encrypted backups: ${file:/path} or ${env:NAME}"},
	}
}

// Flags returns the rows for a daemon's table.
func (s *Settings) Flags() []settings.Flag {
	s.prefix = daemonPrefix
	rows := append(s.rows(), settings.Flag{
		Name: "recipients", Value: &s.recipients, Arg: "keys", Usage: "public keys to which backups are encrypted; none: plain text, even in an encrypted archive",
	})
	for i := range rows {
		rows[i].Name = daemonPrefix + rows[i].Name
	}
	return rows
}

// CommandFlags returns the flags for a command without a settings file. Call FillFromEnvironment after they are parsed.
func (s *Settings) CommandFlags() *pflag.FlagSet {
	table, flags := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("storage", pflag.ContinueOnError)
	rows := append(s.rows(), settings.Flag{
		Name: "s3-versions-at", Value: (*timeFlag)(&s.VersionsAt), Usage: "read a versioned bucket as it was at this time, such as 2026-03-01T14:30:00Z",
	})
	if _, err := settings.New("", rows, table); err != nil {
		panic(err) // the table is constant
	}
	for _, row := range rows {
		flags.AddFlag(table.Lookup(row.Name))
	}
	return flags
}

// FillFromEnvironment gives each of CommandFlags that was not set the value of the daemons' variable.
func FillFromEnvironment(flags *pflag.FlagSet, lookupEnv func(string) (string, bool)) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		name := settings.Flag{Name: daemonPrefix + f.Name}.Env()
		if value, _ := lookupEnv(name); value != "" && !f.Changed && f.Value.Set(value) != nil {
			err = errors.Join(err, fmt.Errorf("%s: want a %s", name, f.Value.Type()))
		}
	})
	return err
}

// Given reports whether any setting has a value. Location tells whether there is a storage.
func (s *Settings) Given() bool {
	return s.Config != store.Config{} || s.secretKey != "" || s.sessionToken != "" || s.identity != ""
}

// Open reads the secrets and opens the storage, without contacting it. dev allows a secret in place of its reference.
// An error names the flag. It wraps store.ErrConfig unless a secret is unreadable.
func (s *Settings) Open(lookupEnv func(string) (string, bool), dev bool) (store.Store, error) {
	cfg, err := s.resolve(lookupEnv, dev)
	if err != nil {
		return nil, err
	}
	opened, err := store.Open(cfg)
	if err != nil {
		return nil, fmt.Errorf("--%sstorage: %w", s.prefix, err)
	}
	return opened, nil
}

// resolve returns Config with its secrets.
func (s *Settings) resolve(lookupEnv func(string) (string, bool), dev bool) (cfg store.Config, err error) {
	cfg = s.Config
	if value, found := s.fromKeepers(s.secretKey); found {
		cfg.SecretAccessKey = value
	} else if cfg.SecretAccessKey, err = s.secretKey.read(lookupEnv, dev); err != nil {
		return cfg, fmt.Errorf("--%ss3-secret-key-ref: %w", s.prefix, err)
	}
	if cfg.SessionToken, err = s.sessionToken.read(lookupEnv, dev); err != nil {
		return cfg, fmt.Errorf("--%ss3-session-token-ref: %w", s.prefix, err)
	}
	return cfg, nil
}

// timeFlag is a flag that takes a time with its zone.
type timeFlag time.Time

func (m *timeFlag) Type() string { return "time" }

func (m *timeFlag) Set(text string) error {
	t, zoned, err := literal.Time(text)
	ofTable := text == t.Format(time.DateTime+".000") // zeroctl prints UTC in this way
	if err != nil || !zoned && !ofTable {
		return errors.New("want a time with its zone, such as 2026-03-01T14:30:00Z")
	}
	*m = timeFlag(t)
	return nil
}

func (m *timeFlag) String() string {
	if time.Time(*m).IsZero() {
		return ""
	}
	return time.Time(*m).Format(time.RFC3339)
}

// reference is a flag that names a secret. Set refuses nothing, because pflag would print the refused text.
type reference conf.Ref

func (r *reference) Set(text string) error { *r = reference(text); return nil }
func (r *reference) Type() string          { return "reference" }

func (r *reference) String() string {
	if *r == "" {
		return ""
	}
	return conf.Ref(*r).String()
}

// read returns the secret, or nothing for an empty reference.
func (r *reference) read(lookupEnv func(string) (string, bool), dev bool) (string, error) {
	if *r == "" {
		return "", nil
	}
	secret, err := conf.Ref(*r).Resolve(daemon.ReadSecretFile, lookupEnv, dev)
	return conf.TrimBOM(secret.Reveal()), err
}
