package ctl

import (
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

func TestManualConfiguration(t *testing.T) {
	var b strings.Builder
	for _, key := range conf.Schema() {
		doc := markCode(key.Doc)
		_, name, nested := strings.Cut(key.Path, ".")
		switch {
		case nested:
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, allowed(key), key.Default, doc)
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
	holdPage(t, "reference/configuration.md", map[string]string{"keys": b.String()})

	_, example, _ := strings.Cut(fileText(t, "../../docs/reference/configuration.md"), "```yaml\n")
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
	holdPage(t, "reference/flags.md", parts)
}

func TestManualErrorCodes(t *testing.T) {
	parts := map[string]string{"exits": "| code | name | meaning |\n|---|---|---|\n"}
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
	holdPage(t, "reference/errors.md", parts)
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
		shared:    []sharedFlags{{nil, reads}, {[]string{"- [storage flags](#storage-flags)\n"}, storage}},
		topics:    maps.Clone(topics),
		explained: slices.Clone(explained),
	}
	for _, cmd := range root.Commands() {
		list.said = map[string]string{}
		if entries := list.render(cmd); entries != "" {
			parts["commands"] += "\n## " + cmd.CommandPath() + "\n\n" + entries
		}
	}
	for _, path := range slices.AppendSeq(list.explained, maps.Keys(list.topics)) {
		t.Errorf("topics or explained names %q, which is no command", path)
	}
	holdPage(t, "reference/zeroctl.md", parts)
}

// sharedFlags is a set of flags that the page lists once. A command that has all of them gets the link instead, if there is one.
type sharedFlags struct {
	link  []string
	flags []string
}

func (s sharedFlags) shorten(flags []string) []string {
	own := slices.DeleteFunc(slices.Clone(flags), func(f string) bool { return slices.Contains(s.flags, f) })
	if len(own)+len(s.flags) != len(flags) {
		return flags
	}
	return append(own, s.link...)
}

// topics links the commands that another page explains.
var topics = map[string]string{
	"zeroctl backup adopt":      "../backup/storage.md#one-cluster-for-each-archive",
	"zeroctl backup find":       "../backup/pitr.md#find-the-moment",
	"zeroctl backup keygen":     "../backup/storage.md#encryption",
	"zeroctl backup restore":    "../backup/pitr.md#restore-a-data-directory",
	"zeroctl brake":             "../ha/failover.md#pausing-automatic-failover",
	"zeroctl clone start":       "../ha/rebuilds.md",
	"zeroctl console":           "../operate/console.md",
	"zeroctl config push":       "configuration.md#changing-the-configuration",
	"zeroctl config rollback":   "configuration.md#changing-the-configuration",
	"zeroctl group maintenance": "../ha/failover.md#pausing-automatic-failover",
	"zeroctl group hands-off":   "../ha/replicas.md#server-maintenance",
	"zeroctl group relax-zones": "../ha/replicas.md#the-zone-rule",
	"zeroctl group reopen":      "../ha/restarts.md#restart-of-the-primary",
	"zeroctl group thaw":        "../runbook.md#frozen-groups",
	"zeroctl monitor import":    "../extras/zabbix.md#import-files",
	"zeroctl switch abort":      "../ha/switchover.md#steps",
	"zeroctl switch ack":        "../ha/failover.md#after-a-failover",
	"zeroctl switch start":      "../ha/switchover.md",
	"zeroctl switchover":        "../ha/switchover.md",
	"zeroctl failover":          "../ha/failover.md#failover",
	"zeroctl trust allow":       "../operate/security.md#plain-op-0-and-zabbix",
	"zeroctl trust close":       "../operate/security.md#requiring-mtls-in-a-running-fleet",
	"zeroctl trust init":        "../operate/security.md#a-new-fleet",
	"zeroctl trust issue":       "../operate/security.md#operators-viewers-and-clients",
	"zeroctl trust token":       "../operate/security.md#later-hosts",
}

// explained are the commands whose long help has a risk, a format or an exit code that no other page gives.
// All other commands get their summary.
var explained = []string{
	"zeroctl bench get", "zeroctl clone status", "zeroctl config diff", "zeroctl group drop-replica", "zeroctl group import",
	"zeroctl member remove", "zeroctl node drain", "zeroctl section apply", "zeroctl snapshot save", "zeroctl watch",
}

// commandList renders the help of the commands, and explains each flag once below a heading.
type commandList struct {
	shared    []sharedFlags
	topics    map[string]string // those that no command has used yet
	explained []string          // likewise
	said      map[string]string // the latest entry of each flag below the current heading
}

// text is the description of a command, indented for a list.
func (l *commandList) text(cmd *cobra.Command) string {
	if link, ok := l.topics[cmd.CommandPath()]; ok {
		delete(l.topics, cmd.CommandPath())
		return fmt.Sprintf("[%s](%s).\n", cmd.Short, link)
	}
	at := slices.Index(l.explained, cmd.CommandPath())
	if at < 0 {
		return markCode(cmd.Short) + ".\n"
	}
	l.explained = slices.Delete(l.explained, at, at+1)
	var blocks []string
	for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			blocks = append(blocks, "```text\n"+paragraph+"\n  ```\n")
		} else {
			blocks = append(blocks, markCode(strings.ReplaceAll(paragraph, "\n", " "))+"\n")
		}
	}
	return strings.Join(blocks, "  ")
}

// render returns an entry for every runnable leaf below cmd.
func (l *commandList) render(cmd *cobra.Command) (page string) {
	for _, below := range cmd.Commands() {
		page += l.render(below)
	}
	if cmd.HasSubCommands() || !cmd.Runnable() {
		return page
	}
	usage := strings.TrimPrefix(cmd.Parent().CommandPath()+" "+cmd.Use, "zeroctl ")
	page = fmt.Sprintf("- **`%s`**: %s", usage, l.text(cmd))
	flags := flagList(cmd)
	for _, s := range l.shared {
		flags = s.shorten(flags)
	}
	var repeated []string
	for _, flag := range flags {
		name := flagWord.FindString(flag)
		if name != "" && l.said[name] == flag {
			repeated = append(repeated, "`"+name+"`")
			continue
		}
		l.said[name] = flag
		page += "  " + flag
	}
	if len(repeated) > 0 {
		page += "  - as above: " + strings.Join(repeated, ", ") + "\n"
	}
	return page
}

var flagWord = regexp.MustCompile(`--[a-z0-9-]+`)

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
