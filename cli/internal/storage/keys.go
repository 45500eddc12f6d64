package storage

import (
	"fmt"
	"os"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/transport/conf"
)

// Keys returns the recipients, and reads the private keys. An error names the flag, and repeats no key.
func (s *Settings) Keys(lookupEnv func(string) (string, bool)) (*crypt.Keys, error) {
	keys, err := s.PublicKeys()
	if err != nil || s.identity == "" {
		return keys, err
	}
	identities, found := s.fromKeepers(s.identity)
	if !found {
		identities, err = ReadIdentities(string(s.identity), lookupEnv)
	}
	if err == nil {
		keys, err = keys.With(identities)
	}
	if err != nil {
		return nil, fmt.Errorf("--%sidentity-ref: %w", s.prefix, err)
	}
	return keys, nil
}

// PublicKeys is Keys without the private keys.
func (s *Settings) PublicKeys() (*crypt.Keys, error) {
	keys, err := crypt.New(s.recipients)
	if err != nil {
		return nil, fmt.Errorf("--%srecipients: %w", s.prefix, err)
	}
	return keys, nil
}

// ReadIdentities resolves the reference to a key file, for crypt.Keys.With. The result is a secret.
func ReadIdentities(ref string, lookupEnv func(string) (string, bool)) (string, error) {
	readFile := func(path string) ([]byte, error) {
		content, err := os.ReadFile(path) // spaces only separate the keys
		return []byte(oneLine(string(content))), err
	}
	variable := func(name string) (string, bool) {
		value, found := lookupEnv(name)
		return oneLine(value), found
	}
	secret, err := conf.ResolveSecret(ref, readFile, variable, false)
	return secret.Reveal(), err
}

// oneLine drops a key file's comments and joins its lines, because a secret is one line.
func oneLine(keyFile string) string {
	var words []string
	for line := range strings.Lines(conf.TrimBOM(keyFile)) {
		line, _, _ = strings.Cut(line, "#")
		words = append(words, strings.Fields(line)...)
	}
	return strings.Join(words, " ")
}
