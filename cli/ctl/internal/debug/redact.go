package debug

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/zerokeeper/zero/transport/conf"
)

const (
	redacted = "[redacted]"
	// shortestLiteral is the length from which a configured password is also removed from other texts. A shorter one would
	// match ordinary words, and the gaps would give it away.
	shortestLiteral = 6
)

var (
	urlPattern = regexp.MustCompile(`\b([a-zA-Z][a-zA-Z0-9+.-]*://)([^\s"]*[^\s"'\\:,;.)])`)
	// namedPattern finds a secret after its name, as in token=abc, "password": "abc" or Authorization: Bearer abc.
	namedPattern = regexp.MustCompile(`(?i)((?:passw(?:or)?d|pwd|secret|token|psk|key|authorization|auth[_-]?code)\\?["']?(?:=|: ?)(?:bearer |basic )?|bearer )` +
		`(\\"[^"]*"|"[^"]*"|'[^']*'|[^\s"]+)`)
	// argumentPattern finds a secret on a command line, as in -pabc, -u name:abc or --password abc.
	argumentPattern = regexp.MustCompile(`((?:^|[\s"']|\\n)(?:-p|sshpass -p |(?:-u ?|--user[ =])(?:\\?["'])?[^\s:"]+:|--(?:password|token|secret) ))` +
		`(\\"[^"]*"|"[^"]*"|'[^']*'|[^\s"]+)`)
	// statementPattern finds where a server's error begins to quote a statement or a row.
	statementPattern = regexp.MustCompile(`(?i)(Query: |Duplicate entry |IDENTIFIED (?:BY|VIA|WITH) |PASSWORD ?\(|password is generated ).*`)
	// crashedStatement finds the statement in a server's report of a fatal signal, which can have several lines.
	crashedStatement = regexp.MustCompile(`(?s)(Query \(\w+\): ).*?(\nConnection ID \(|\nOptimizer switch: |$)`)
)

// redactor removes secrets from what goes into a debug bundle. Daemons log none themselves, but hooks, servers and operators
// write free text.
type redactor struct {
	literals []string // the passwords of configurations in development mode
}

func (r *redactor) text(s string) string {
	for _, literal := range r.literals {
		s = strings.ReplaceAll(s, literal, redacted)
	}
	s = urlPattern.ReplaceAllStringFunc(s, originOf)
	s = argumentPattern.ReplaceAllString(s, "${1}"+redacted)
	s = statementPattern.ReplaceAllString(s, "${1}"+redacted)
	return namedPattern.ReplaceAllStringFunc(s, func(found string) string {
		parts := namedPattern.FindStringSubmatch(found)
		if value := strings.Trim(parts[2], `"'\),;`); !conf.Ref(value).Literal() || value == "YES" || value == "NO" { // "using password: YES"
			return found
		}
		return parts[1] + redacted
	})
}

// originOf keeps a URL's scheme and host. The path of a webhook is often its secret.
func originOf(url string) string {
	scheme, rest, _ := strings.Cut(url, "://")
	host := rest[strings.LastIndexByte(rest, '@')+1:]
	if strings.ContainsAny(strings.TrimSuffix(rest, host), "/?#") { // the @ may be in the path, or the slash in the password
		return scheme + "://" + redacted
	}
	if end := strings.IndexAny(host, "/?#"); end >= 0 {
		host = host[:end]
	}
	if host == rest {
		return url
	}
	return scheme + "://" + host + "/" + redacted
}

// json returns a JSON document with every string redacted.
func (r *redactor) json(document []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return nil, err
	}
	return json.MarshalIndent(r.strings(tree), "", "  ")
}

func (r *redactor) strings(tree any) any {
	switch node := tree.(type) {
	case string:
		return r.text(node)
	case []any:
		for i := range node {
			node[i] = r.strings(node[i])
		}
	case map[string]any:
		for key := range node {
			node[key] = r.strings(node[key])
		}
	}
	return tree
}

// config returns a configuration without comments and literal passwords, and remembers those passwords.
func (r *redactor) config(content string) ([]byte, error) {
	var tree any
	if yaml.UnmarshalWithOptions([]byte(conf.TrimBOM(content)), &tree, yaml.UseOrderedMap()) != nil {
		return nil, errors.New("this zeroctl cannot read the configuration, so it cannot remove passwords") // the parser's error quotes the source
	}
	r.passwords(tree)
	return yaml.Marshal(tree)
}

func (r *redactor) passwords(tree any) {
	switch node := tree.(type) {
	case []any:
		for _, item := range node {
			r.passwords(item)
		}
	case yaml.MapSlice:
		for i, item := range node {
			if !strings.Contains(strings.ToLower(fmt.Sprint(item.Key)), "password") {
				r.passwords(item.Value)
			} else if value := fmt.Sprint(item.Value); conf.Ref(value).Literal() {
				node[i].Value = redacted
				if len(value) >= shortestLiteral && value != redacted {
					r.literals = append(r.literals, value)
				}
			}
		}
	}
}
