package daemon

import (
	"os"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/internal/typos"
	"github.com/zerokeeper/zero/transport/conf"
)

// Secret is a flag value that refers to a password: ${file:/path} or ${env:NAME}. Set also accepts a literal,
// which is never printed and resolves only with dev. Use a *Secret as settings.Flag.Value.
type Secret struct{ ref conf.Ref }

var _ pflag.Value = (*Secret)(nil)

// NewSecret is a Secret with a default.
func NewSecret(ref string) Secret { return Secret{ref: conf.Ref(ref)} }

// Set takes a reference and checks its form.
func (s *Secret) Set(ref string) error {
	anything := func(string) ([]byte, error) { return []byte("x"), nil }
	isSet := func(string) (string, bool) { return "x", true }
	if _, err := conf.ResolveSecret(ref, anything, isSet, true); err != nil {
		return err
	}
	s.ref = conf.Ref(ref)
	return nil
}

// String is the reference, "[redacted]" for a literal, empty for none.
func (s *Secret) String() string {
	if s.ref == "" {
		return ""
	}
	return s.ref.String()
}

// Type is what help calls the value.
func (s *Secret) Type() string { return "${file:/path}" }

// Given reports whether there is a reference.
func (s *Secret) Given() bool { return s.ref != "" }

// Resolve reads the secret on every call, so a changed file takes effect. dev allows a literal. Errors hold no
// secret.
func (s *Secret) Resolve(dev bool) (conf.Secret, error) {
	return s.ref.Resolve(ReadSecretFile, os.LookupEnv, dev)
}

var (
	secretLog   atomic.Pointer[hclog.Logger] // nil until the daemon serves
	markedFiles sync.Map                     // the paths that ReadSecretFile has warned of
)

// ReadSecretFile reads a file for [conf.ResolveSecret]. A serving daemon warns once of each file with a byte order mark.
// Every program warns once of a secret that ends in a space.
func ReadSecretFile(path string) ([]byte, error) {
	content, err := typos.ReadSecret(path)
	if log := secretLog.Load(); log != nil && len(conf.TrimBOM(string(content))) < len(content) {
		if _, warned := markedFiles.LoadOrStore(path, true); !warned {
			(*log).Warn("a secret file begins with a byte order mark, which can count as part of the secret: see Secret files in SECURITY.md", "file", path)
		}
	}
	return content, err
}
