package ctl

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

var generatedPart = regexp.MustCompile(`(?s)(<!-- generated: (\S+) -->\n).*?(<!-- end -->)`)

// holdPage compares the marked parts of a page under docs/ with parts, by name. -update rewrites them.
func holdPage(t *testing.T, name string, parts map[string]string) {
	t.Helper()
	path := "../../docs/" + name
	page := generatedPart.ReplaceAllStringFunc(fileText(t, path), func(old string) string {
		m := generatedPart.FindStringSubmatch(old)
		part, ok := parts[m[2]]
		if !ok {
			t.Fatalf("docs/%s: part %q is unknown or repeated", name, m[2])
		}
		delete(parts, m[2])
		fresh := m[1] + part + m[3]
		if fresh != old && !*update {
			t.Errorf("docs/%s: part %q is out of date; run go test ./cli/ctl -update", name, m[2])
		}
		return fresh
	})
	for missing := range parts {
		t.Errorf("docs/%s lacks the part %q", name, missing)
	}
	if *update {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func fileText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

var codeWord = regexp.MustCompile(`"(zero\w+ [^"]+)"|(\$\{[^}]+\}|--[a-z][a-z-]*)`)

// markCode puts the commands, secret references and flags of a help text in backticks.
// It drops the syntax of a reference from the end of a flag's text, because the pages state that syntax once.
func markCode(text string) string {
	return codeWord.ReplaceAllString(strings.ReplaceAll(text, ": ${file:/path} or ${env:NAME}", ""), "`$1$2`")
}

// allowed is the kind of a key, with its range if the kind does not imply it.
func allowed(key conf.Key) string {
	if key.Range == "" || key.Kind == conf.KindBoolean || key.Kind == conf.KindReference {
		return string(key.Kind)
	}
	return fmt.Sprintf("%s: %s", key.Kind, key.Range)
}

// defaultsOf is a key's default in each edition.
func defaultsOf(key conf.Key) string {
	text := key.Default
	for _, d := range conf.Defaults() {
		if d.Key == key.Path {
			text += fmt.Sprintf("; %s from [defaults version](#edition) %d", d.New, d.Edition)
		}
	}
	return text
}

func editionsTable() string {
	code := func(word string) string {
		if word == "" {
			return "none"
		}
		return "`" + word + "`"
	}
	table := "| version | key | old | new | consent | effect |\n|---|---|---|---|---|---|\n"
	for _, d := range conf.Defaults() {
		table += fmt.Sprintf("| %d | %s | %s | %s | %s | %s |\n", d.Edition, code(d.Key), d.Old, d.New, code(d.Consent), markCode(d.Doc))
	}
	return table
}

func TestManualConfiguration(t *testing.T) {
	var editions string
	var b strings.Builder
	for _, key := range conf.Schema() {
		doc := markCode(key.Doc)
		_, name, nested := strings.Cut(key.Path, ".")
		switch {
		case key.Path == "edition":
			editions = fmt.Sprintf("%s A whole number %s. If absent: %s.\n\n%s", doc, key.Range, key.Default, editionsTable())
		case nested:
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, allowed(key), defaultsOf(key), doc)
		default:
			if key.Kind == conf.KindList {
				doc += " A list of " + key.Range + "."
			}
			absent := "Required."
			if key.Default != "required" {
				absent = "If absent: " + key.Default + "."
			}
			fmt.Fprintf(&b, "\n## %s\n\n%s %s\n\n| key | value | default | meaning |\n|---|---|---|---|\n", key.Path, doc, absent)
		}
	}
	holdPage(t, "reference/configuration.md", map[string]string{"keys": b.String(), "editions": editions})

	_, example, _ := strings.Cut(fileText(t, "../../docs/reference/configuration.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	if _, err := conf.Parse([]byte(example), conf.Options{}); err != nil {
		t.Errorf("the page's example: %v", err)
	}
}

func TestManualErrorCodes(t *testing.T) {
	parts := map[string]string{"exits": "| code | name | meaning |\n|---|---|---|\n"}
	for _, e := range exit.Meanings {
		parts["exits"] += fmt.Sprintf("| %d | %s | %s |\n", e.Code, e.Name, e.Means)
		var list string
		for _, code := range api.Codes() {
			if code != api.OK && exit.For(code) == e.Code {
				list += fmt.Sprintf("- %d: %s\n", int32(code), code)
			}
		}
		if list != "" {
			parts["answers"] += fmt.Sprintf("\n### Exit code %d: %s\n\n%s", e.Code, e.Name, list)
		}
	}
	holdPage(t, "reference/errors.md", parts)
}
