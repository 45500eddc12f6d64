package ctl

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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
func markCode(text string) string { return codeWord.ReplaceAllString(text, "`$1$2`") }

func TestManualConfiguration(t *testing.T) {
	var b strings.Builder
	for _, key := range conf.Schema() {
		doc := markCode(key.Doc)
		if key.Unused {
			doc = "**No effect yet.** " + doc
		}
		if _, name, nested := strings.Cut(key.Path, "."); nested {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", name, key.Kind, key.Default, markCode(key.Range), doc)
			continue
		}
		if key.Kind == conf.KindList {
			doc += " A list of " + key.Range + "."
		}
		absent := "Required."
		if key.Default != "required" {
			absent = "If absent: " + key.Default + "."
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s %s\n\n| key | kind | default | allowed | meaning |\n| --- | --- | --- | --- | --- |\n", key.Path, doc, absent)
	}
	holdPage(t, "configuration.md", map[string]string{"keys": b.String()})

	_, example, _ := strings.Cut(fileText(t, "../../docs/configuration.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	if _, err := conf.Parse([]byte(example), conf.Options{}); err != nil {
		t.Errorf("the page's example: %v", err)
	}
}

// TestManualFlags runs the daemons, because a test cannot import the table of a main package.
func TestManualFlags(t *testing.T) {
	parts := map[string]string{}
	for _, name := range []string{"zerokeeper", "zeroproxy", "zeroagent"} {
		fileText(t, "../"+name+"/options.go") // makes go test drop its cached result when the table changes
		cmd := exec.CommandContext(t.Context(), "go", "run", "../"+name, "settings", "reference")
		cmd.Stderr = t.Output()
		table, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", cmd, err)
		}
		for row := range strings.Lines(string(table)) {
			meaning := strings.LastIndex(row, " | ")
			parts[name] += row[:meaning] + markCode(row[meaning:])
		}
	}
	holdPage(t, "flags.md", parts)
}

func TestManualZeroctl(t *testing.T) {
	a := newApp(Streams{}, Dependencies{})
	root, err := a.command()
	if err != nil {
		t.Fatal(err)
	}
	parts := map[string]string{
		"global": a.settings.Reference(),
		"reads":  flagList(a.consistencyFlag(&cobra.Command{})),
		"exits":  "| code | name | meaning |\n| --- | --- | --- |\n",
	}
	reads := strings.SplitAfter(parts["reads"], "\n")
	short := strings.NewReplacer(reads[0], "- `--consistency`, `--max-age`: see [Read flags](zeroctl.md#read-flags)\n", reads[1], "")
	commands := map[string]string{}
	for _, cmd := range root.Commands() {
		page := "zeroctl-fleet.md"
		if slices.Contains([]string{"client", "node", "service", "transfer", "tunnel"}, cmd.Name()) {
			page = "zeroctl-tunnels.md"
		}
		if cmd.Name() == "clone" || cmd.Name() == "backup" {
			page = "zeroctl-data.md"
		}
		if cmd.Name() == "monitor" {
			page = "zeroctl-monitor.md"
		}
		commands[page] += short.Replace(commandPages(cmd))
	}
	for page, text := range commands {
		holdPage(t, page, map[string]string{"commands": text})
	}
	for _, e := range exitText {
		parts["exits"] += fmt.Sprintf("| %d | %s | %s |\n", e.code, e.name, e.means)
	}
	for _, name := range []string{"table/status", "table/switch-start", "table/config-list", "json/refused"} {
		stdout, _, _ := strings.Cut(fileText(t, "testdata/"+name+".txt"), "--- stderr ---")
		parts[name] = "```text\n" + stdout + "```\n"
	}
	holdPage(t, "zeroctl.md", parts)
}

// commandPages renders the help of every runnable leaf below cmd.
func commandPages(cmd *cobra.Command) (page string) {
	for _, below := range cmd.Commands() {
		page += commandPages(below)
	}
	if cmd.HasSubCommands() || !cmd.Runnable() {
		return page
	}
	page = fmt.Sprintf("\n## %s\n\n", cmd.CommandPath())
	if cmd.Use != cmd.Name() {
		page += fmt.Sprintf("`%s %s`\\\n", cmd.Parent().CommandPath(), cmd.Use)
	}
	var blocks []string
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			blocks = append(blocks, "```text\n"+paragraph+"\n```\n")
		} else {
			blocks = append(blocks, markCode(strings.ReplaceAll(paragraph, "\n", " "))+"\n")
		}
	}
	return page + strings.Join(blocks, "\n") + flagList(cmd)
}

func flagList(cmd *cobra.Command) (list string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		arg, usage := pflag.UnquoteUsage(f)
		switch f.DefValue {
		case "", "false", "0", "0s", "[]":
		default:
			usage += " (default `" + f.DefValue + "`)"
		}
		list += fmt.Sprintf("- `%s`: %s\n", strings.TrimSpace("--"+f.Name+" "+arg), markCode(usage))
	})
	return list
}
