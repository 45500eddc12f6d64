package ctl

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/backups"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
)

func TestManualZeroctl(t *testing.T) {
	p := newProgram(Streams{}, Dependencies{})
	root, err := p.command()
	if err != nil {
		t.Fatal(err)
	}
	reads, storage := flagList(command.ConsistencyFlag(p.app, &cobra.Command{})), flagList(backups.WithOptionalStorage(p.app, &cobra.Command{}, nil))
	parts := map[string]string{
		"global":  strings.Join(settingList(t, p.settings.Reference()), ""),
		"reads":   strings.Join(reads, ""),
		"storage": strings.Join(storage, ""),
	}
	list := commandList{
		shared:    []sharedFlags{{"†", reads}, {"‡", storage}},
		first:     map[string]string{},
		topics:    maps.Clone(topics),
		explained: slices.Clone(explained),
	}
	for _, cmd := range root.Commands() {
		list.said = map[string]string{}
		if entries := list.render(cmd); entries != "" {
			parts["commands"] += "\n## " + cmd.CommandPath() + "\n" + entries
		}
	}
	for _, path := range slices.AppendSeq(list.explained, maps.Keys(list.topics)) {
		t.Errorf("topics or explained names %q, which is no command", path)
	}
	holdPage(t, "reference/zeroctl.md", maps.Clone(parts))
	checkListed(t, fileText(t, "../../docs/reference/zeroctl.md"), root, map[string]string{"†": parts["reads"], "‡": parts["storage"]})
}

// checkListed fails unless the page has every command below parent, each with all its flags. marked holds the flags that a mark stands for.
func checkListed(t *testing.T, page string, parent *cobra.Command, marked map[string]string) {
	t.Helper()
	for _, cmd := range parent.Commands() {
		checkListed(t, page, cmd, marked)
		path := strings.TrimPrefix(cmd.CommandPath(), "zeroctl ")
		entry := regexp.MustCompile(`(?m)^\*\*.` + path + "(`| [^a-z]| [a-z]+\\|).*\n(.+\n)*").FindString(page)
		if entry == "" && cmd.Runnable() && (!cmd.HasSubCommands() || !strings.Contains(run{}.do(strings.Fields(path)...).err, "needs a command")) {
			t.Errorf("the reference lacks the command %s", path)
		}
		for mark, flags := range marked {
			if strings.Contains(entry, mark) {
				entry += flags
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(flagWord.FindAllString(entry, -1), "--"+f.Name) {
				t.Errorf("the reference lacks %s --%s", path, f.Name)
			}
		})
	}
}

// sharedFlags is a set of flags that the page lists once. A command that has all of them gets the mark instead.
type sharedFlags struct {
	mark  string
	flags []string
}

// topics links the commands that another page explains.
var topics = map[string]string{
	"zeroctl setup":              "../start/install.md",
	"zeroctl join":               "../start/install.md",
	"zeroctl leave":              "../operate/hosts.md#leaving",
	"zeroctl backup allow-plain": "../backup/storage.md#changing-the-keys",
	"zeroctl backup clean-load":  "../backup/pitr.md#when-a-load-fails",
	"zeroctl backup adopt":       "../backup/storage.md#one-cluster-for-each-archive",
	"zeroctl backup enable":      "../backup/setup.md#setup",
	"zeroctl backup find":        "../backup/pitr.md#find-the-moment",
	"zeroctl backup keygen":      "../backup/storage.md#encryption",
	"zeroctl backup restore":     "../backup/pitr.md#restore-a-data-directory",
	"zeroctl brake":              "../ha/failover.md#pausing-automatic-failover",
	"zeroctl clone start":        "../ha/replicas.md#rebuilds",
	"zeroctl console":            "../operate/console.md",
	"zeroctl config edition":     "configuration.md#edition",
	"zeroctl config push":        "configuration.md#changing-the-configuration",
	"zeroctl config rollback":    "configuration.md#changing-the-configuration",
	"zeroctl group import":       "../by-hand/install.md",
	"zeroctl group maintenance":  "../ha/failover.md#pausing-automatic-failover",
	"zeroctl group hands-off":    "../ha/replicas.md#server-maintenance",
	"zeroctl group relax-zones":  "../ha/replicas.md#the-zone-rule",
	"zeroctl group reopen":       "../ha/failover.md#restart-of-the-primary",
	"zeroctl group thaw":         "../runbook.md#frozen-groups",
	"zeroctl monitor import":     "../extras/zabbix.md#import-files",
	"zeroctl switch abort":       "../ha/switchover.md#steps",
	"zeroctl switch ack":         "../ha/failover.md#after-a-failover",
	"zeroctl switch start":       "../ha/switchover.md",
	"zeroctl switchover":         "../ha/switchover.md",
	"zeroctl failover":           "../ha/failover.md#failover",
	"zeroctl trust allow":        "../by-hand/certificates.md#plain-op-0-and-zabbix",
	"zeroctl trust close":        "../by-hand/certificates.md#requiring-mtls-in-a-running-fleet",
	"zeroctl trust init":         "../operate/security.md#a-new-fleet",
	"zeroctl trust issue":        "../operate/security.md#operators-viewers-and-clients",
	"zeroctl trust token":        "../by-hand/certificates.md#enrolling-one-daemon",
}

// explained are the commands whose long help has a risk, a format or an exit code that no other page gives.
// All other commands get their summary.
var explained = []string{
	"zeroctl bench get", "zeroctl clone status", "zeroctl config diff", "zeroctl group drop-replica",
	"zeroctl member remove", "zeroctl node drain", "zeroctl section apply", "zeroctl snapshot save", "zeroctl watch",
}

// commandList renders the help of the commands, and explains each flag once on the page.
type commandList struct {
	shared    []sharedFlags
	topics    map[string]string // those that no command has used yet
	explained []string          // likewise
	first     map[string]string // the command that first had each entry of a flag
	said      map[string]string // the latest entry of each flag below the current heading
}

// text is the description of a command.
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
			blocks = append(blocks, "```text\n"+paragraph+"\n```\n")
		} else {
			blocks = append(blocks, markCode(strings.ReplaceAll(paragraph, "\n", " "))+"\n")
		}
	}
	return strings.Join(blocks, "")
}

// render returns the entries of cmd and of the commands below it. A parent without flags only groups its subcommands.
func (l *commandList) render(cmd *cobra.Command) (page string) {
	if cmd.Runnable() && (!cmd.HasSubCommands() || cmd.HasFlags()) {
		page = l.entry(cmd)
	}
	for _, below := range cmd.Commands() {
		page += l.render(below)
	}
	return page
}

func (l *commandList) entry(cmd *cobra.Command) string {
	flags, marks := flagList(cmd), ""
	for _, s := range l.shared {
		own := slices.DeleteFunc(slices.Clone(flags), func(f string) bool { return slices.Contains(s.flags, f) })
		if len(own)+len(s.flags) == len(flags) {
			flags, marks = own, marks+s.mark
		}
	}
	usage := strings.TrimPrefix(cmd.Parent().CommandPath()+" "+cmd.Use, "zeroctl ")
	entry := fmt.Sprintf("\n**`%s`**%s: %s", usage, marks, l.text(cmd))
	repeated := map[string][]string{} // by the place that explains them
	for _, flag := range flags {
		name := flagWord.FindString(flag)
		switch place := l.first[flag]; {
		case place != "" && strings.Contains(usage, name+" "):
			continue // the usage line shows it
		case l.said[name] == flag:
			repeated["above"] = append(repeated["above"], name)
		case place != "":
			repeated[place] = append(repeated[place], name)
		default:
			l.first[flag] = "for `" + strings.TrimPrefix(cmd.CommandPath(), "zeroctl ") + "`"
			entry += flag
		}
		l.said[name] = flag
	}
	for _, place := range slices.Sorted(maps.Keys(repeated)) {
		entry += fmt.Sprintf("- as %s: `%s`\n", place, strings.Join(repeated[place], "`, `"))
	}
	return entry
}

var flagWord = regexp.MustCompile(`--[a-z0-9-]+`)

// flagList shows each flag with its default, or else with the kind of its value in capitals.
func flagList(cmd *cobra.Command) (list []string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		arg, usage := pflag.UnquoteUsage(f)
		value := f.DefValue
		if slices.Contains([]string{"", "false", "0", "0s", "[]"}, value) {
			value = strings.ToUpper(strings.Replace(arg, "${file:/path}", "reference", 1))
		}
		list = append(list, flagEntry("--"+f.Name, value, usage))
	})
	return list
}
