package ctl

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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
func markCode(text string) string { return codeWord.ReplaceAllString(text, "`$1$2`") }

func TestManualConfiguration(t *testing.T) {
	var b, unused strings.Builder
	unusedSections := map[string]bool{}
	for _, key := range conf.Schema() {
		doc := markCode(key.Doc)
		section, name, nested := strings.Cut(key.Path, ".")
		switch {
		case key.Unused && !nested:
			unusedSections[section] = true
		case key.Unused || unusedSections[section]:
			fmt.Fprintf(&unused, "| `%s` | %s | %s |\n", key.Path, key.Kind, markCode(key.Range))
		case nested:
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", name, key.Kind, key.Default, markCode(key.Range), doc)
		default:
			if key.Kind == conf.KindList {
				doc += " A list of " + key.Range + "."
			}
			absent := "Required."
			if key.Default != "required" {
				absent = "If absent: " + key.Default + "."
			}
			fmt.Fprintf(&b, "\n## %s\n\n%s %s\n\n| key | kind | default | allowed | meaning |\n|---|---|---|---|---|\n", key.Path, doc, absent)
		}
	}
	holdPage(t, "configuration.md", map[string]string{"keys": b.String(), "unused": "| key | kind | allowed |\n|---|---|---|\n" + unused.String()})

	_, example, _ := strings.Cut(fileText(t, "../../docs/configuration.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	if _, err := conf.Parse([]byte(example), conf.Options{}); err != nil {
		t.Errorf("the page's example: %v", err)
	}
}

const settingsHead = "| flag and key | default | meaning |\n|---|---|---|\n"

// settingRows returns the rows of a program's "settings reference" without the variables, which follow from the flags.
func settingRows(t *testing.T, table string) (rows []string) {
	t.Helper()
	for _, row := range slices.Collect(strings.Lines(table))[2:] {
		cells := strings.SplitN(row, " | ", 4)
		if len(cells) != 4 {
			t.Fatalf("the row %q does not have four cells", row)
		}
		rows = append(rows, cells[0]+" | "+cells[2]+" | "+markCode(cells[3]))
	}
	return rows
}

// TestManualFlags runs the daemons, because a test cannot import the table of a main package.
func TestManualFlags(t *testing.T) {
	daemons := []string{"zerokeeper", "zeroproxy", "zeroagent"}
	rows, count := map[string][]string{}, map[string]int{}
	for _, name := range daemons {
		fileText(t, "../"+name+"/options.go") // makes go test drop its cached result when the table changes
		cmd := exec.CommandContext(t.Context(), "go", "run", "../"+name, "settings", "reference")
		cmd.Stderr = t.Output()
		table, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", cmd, err)
		}
		rows[name] = settingRows(t, strings.ReplaceAll(string(table), "/etc/zero/"+name+".yaml", "/etc/zero/PROGRAM.yaml"))
		for _, row := range rows[name] {
			count[row]++
		}
	}
	parts := map[string]string{"common": settingsHead}
	for _, name := range daemons {
		parts[name] = settingsHead
		for _, row := range rows[name] {
			if count[row] < len(daemons) {
				parts[name] += row
			} else if name == daemons[0] {
				parts["common"] += row
			}
		}
	}
	holdPage(t, "flags.md", parts)
}

func TestManualErrorCodes(t *testing.T) {
	refused, _, _ := strings.Cut(fileText(t, "testdata/json/refused.txt"), "--- stderr ---")
	parts := map[string]string{
		"exits":        "| code | name | meaning |\n|---|---|---|\n",
		"json/refused": "```text\n" + refused + "```\n",
	}
	for _, e := range exitText {
		parts["exits"] += fmt.Sprintf("| %d | %s | %s |\n", e.code, e.name, e.means)
		var list string
		for _, code := range api.Codes() {
			if code != api.OK && apiExit[code] == e.code {
				list += fmt.Sprintf("- %d: %s\n", int32(code), code)
			}
		}
		if list != "" {
			parts["answers"] += fmt.Sprintf("\n### Exit code %d: %s\n\n%s", e.code, e.name, list)
		}
	}
	holdPage(t, "error-codes.md", parts)
}

func TestManualZeroctl(t *testing.T) {
	a := newApp(Streams{}, Dependencies{})
	root, err := a.command()
	if err != nil {
		t.Fatal(err)
	}
	reads, storage := flagList(a.consistencyFlag(&cobra.Command{})), flagList(a.onStorage(&cobra.Command{}, nil))
	parts := map[string]string{
		"global":  settingsHead + strings.Join(settingRows(t, a.settings.Reference()), ""),
		"reads":   strings.Join(reads, ""),
		"storage": strings.Join(storage, ""),
	}
	list := commandList{
		shared: []sharedFlags{{"- [read flags](#read-flags)\n", reads}, {"- [storage flags](#storage-flags)\n", storage}},
		topics: maps.Clone(topics),
		said:   map[string]string{},
	}
	for _, cmd := range root.Commands() {
		if cmd.HasSubCommands() {
			parts["commands"] += "\n## " + cmd.CommandPath() + "\n" + list.render(cmd, "###")
		} else {
			parts["commands"] += list.render(cmd, "##")
		}
	}
	for path := range list.topics {
		t.Errorf("topics names %q, which is no command", path)
	}
	holdPage(t, "zeroctl.md", parts)
}

// sharedFlags is a set of flags that the page lists once. A command that has all of them gets the link instead.
type sharedFlags struct {
	link  string
	flags []string
}

func (s sharedFlags) shorten(flags []string) []string {
	own := slices.DeleteFunc(slices.Clone(flags), func(f string) bool { return slices.Contains(s.flags, f) })
	if len(own)+len(s.flags) != len(flags) {
		return flags
	}
	return append(own, s.link)
}

// topics links the commands that another page explains. The list gives that link instead of their long help.
var topics = map[string]string{
	"zeroctl backup adopt":      "backups.md#one-cluster-for-each-archive",
	"zeroctl backup restore":    "backups.md#restore-to-a-point-in-time",
	"zeroctl brake":             "switching.md#pausing-automatic-failover",
	"zeroctl clone start":       "rebuilds.md",
	"zeroctl config rollback":   "configuration.md#changing-the-configuration",
	"zeroctl group maintenance": "switching.md#pausing-automatic-failover",
	"zeroctl group reopen":      "switching.md#restart-of-the-primary",
	"zeroctl group thaw":        "runbook.md#frozen-groups",
	"zeroctl monitor import":    "zabbix-server.md#import-files",
	"zeroctl switch abort":      "switching.md#steps",
	"zeroctl switch ack":        "switching.md#after-a-failover",
	"zeroctl switch start":      "switching.md",
}

// commandList renders the help of the commands, and says each thing once.
type commandList struct {
	shared []sharedFlags
	topics map[string]string // those that no command has used yet
	said   map[string]string // the first command with each paragraph
}

// text is the description of a command.
func (l commandList) text(cmd *cobra.Command) string {
	if link, ok := l.topics[cmd.CommandPath()]; ok {
		delete(l.topics, cmd.CommandPath())
		return fmt.Sprintf("[%s](%s).\n", cmd.Short, link)
	}
	var blocks []string
	for i, paragraph := range strings.Split(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		first := cmp.Or(l.said[paragraph], cmd.CommandPath())
		l.said[paragraph] = first
		switch {
		case i > 0 && first != cmd.CommandPath():
			blocks = append(blocks, "The note on `"+first+"` applies too.\n")
		case strings.HasPrefix(paragraph, " "):
			blocks = append(blocks, "```text\n"+paragraph+"\n```\n")
		default:
			blocks = append(blocks, markCode(strings.ReplaceAll(paragraph, "\n", " "))+"\n")
		}
	}
	return strings.Join(blocks, "\n")
}

// render returns every runnable leaf below cmd, each under a heading of that level.
func (l commandList) render(cmd *cobra.Command, level string) (page string) {
	for _, below := range cmd.Commands() {
		page += l.render(below, level)
	}
	if cmd.HasSubCommands() || !cmd.Runnable() {
		return page
	}
	page = fmt.Sprintf("\n%s %s\n\n", level, cmd.CommandPath())
	if args := strings.TrimPrefix(cmd.Use, cmd.Name()+" "); cmd.Use != cmd.Name() {
		page += fmt.Sprintf("`%s`\\\n", args)
	}
	flags := flagList(cmd)
	for _, s := range l.shared {
		flags = s.shorten(flags)
	}
	return page + l.text(cmd) + strings.Join(flags, "")
}

func flagList(cmd *cobra.Command) (list []string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		arg, usage := pflag.UnquoteUsage(f)
		switch f.DefValue {
		case "", "false", "0", "0s", "[]":
		default:
			usage += " (default `" + f.DefValue + "`)"
		}
		list = append(list, fmt.Sprintf("- `%s`: %s\n", strings.TrimSpace("--"+f.Name+" "+arg), markCode(usage)))
	})
	return list
}
