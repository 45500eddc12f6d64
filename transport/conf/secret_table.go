package conf

import (
	"fmt"
	"strings"
)

// maxTable is the largest table of secrets, in bytes.
const maxTable = 16 << 20

// ResolveTable reads the passwords of an entry with names. Each line has a name, spaces or tabs, and the secret. Empty lines and
// lines that begin with # are ignored. A name's secret is "" if its line is unusable, or if its lines disagree, so that one bad
// line affects one user. Errors are those of [ResolveSecret].
func (r Ref) ResolveTable(readFile func(string) ([]byte, error), getenv func(string) (string, bool)) (map[string]Secret, error) {
	scheme, name, err := parseRef(string(r))
	var content string
	switch {
	case err != nil:
	case scheme == "file":
		var raw []byte
		raw, err = readFile(name)
		content = string(raw)
	case scheme == "env":
		var found bool
		if content, found = getenv(name); !found {
			err = fmt.Errorf("%w: the environment variable is not set", ErrSecret)
		}
	default:
		err = ErrLiteralSecret
	}
	if err == nil && len(content) > maxTable {
		err = fmt.Errorf("%w: longer than %d bytes", ErrSecret, maxTable)
	}
	if err != nil {
		return nil, fmt.Errorf("resolve %s: %w", r, err)
	}
	table := map[string]Secret{}
	for line := range strings.Lines(TrimBOM(content)) {
		if line = strings.TrimLeft(trimNewline(line), " \t"); line == "" || line[0] == '#' {
			continue
		}
		user, secret := line, ""
		if i := strings.IndexAny(line, " \t"); i >= 0 {
			user, secret = line[:i], strings.TrimLeft(line[i:], " \t")
		}
		if before, twice := table[user]; twice && before.Reveal() != secret || checkSecret(secret) != nil {
			secret = ""
		}
		table[user] = Secret(secret)
	}
	return table, nil
}
