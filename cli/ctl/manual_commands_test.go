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
)

func TestManualZeroctl(t *testing.T) {
	p := newProgram(Streams{}, Dependencies{})
	root, err := p.command()
	if err != nil {
		t.Fatal(err)
	}
	parts := map[string]string{
		"global":  strings.Join(settingList(t, p.settings.Reference()), ""),
		"storage": strings.Join(flagList(backups.WithOptionalStorage(p.app, &cobra.Command{}, nil)), ""),
	}
	unused := maps.Clone(topics)
	for _, cmd := range root.Commands() {
		if entries := commandList(cmd, unused); entries != "" {
			parts["commands"] += "\n## " + cmd.CommandPath() + "\n\n" + entries
		}
	}
	for path := range unused {
		t.Errorf("topics names %q, which is no command", path)
	}
	holdPage(t, "reference/zeroctl.md", parts)
	checkListed(t, fileText(t, "../../docs/reference/zeroctl.md"), root)
}

// checkListed fails unless the page has every command below parent.
func checkListed(t *testing.T, page string, parent *cobra.Command) {
	t.Helper()
	for _, cmd := range parent.Commands() {
		checkListed(t, page, cmd)
		path := strings.TrimPrefix(cmd.CommandPath(), "zeroctl ")
		listed := regexp.MustCompile("(?m)^- `" + path + "(`| [^a-z]| [a-z]+\\|)").MatchString(page)
		if !listed && cmd.Runnable() && (!cmd.HasSubCommands() || !strings.Contains(run{}.do(strings.Fields(path)...).err, "needs a command")) {
			t.Errorf("the reference lacks the command %s", path)
		}
	}
}

// topics links the commands that another page explains.
var topics = map[string]string{
	"zeroctl agent load":         "../operate/monitoring.md#stored-metrics",
	"zeroctl agent log":          "../operate/monitoring.md#crashes",
	"zeroctl backup adopt":       "../backup/storage.md#one-cluster-for-each-archive",
	"zeroctl backup allow-plain": "../backup/storage.md#changing-the-keys",
	"zeroctl backup clean-load":  "../backup/pitr.md#when-a-load-fails",
	"zeroctl backup create":      "../backup/storage.md#full-backups",
	"zeroctl backup drill":       "../backup/storage.md#restore-tests",
	"zeroctl backup enable":      "../backup/setup.md#setup",
	"zeroctl backup fetch":       "../by-hand/operate.md#restore-the-keepers",
	"zeroctl backup find":        "../backup/pitr.md#find-the-moment",
	"zeroctl backup keygen":      "../backup/storage.md#encryption",
	"zeroctl backup restore":     "../backup/pitr.md#restore-a-data-directory",
	"zeroctl backup rewind":      "../backup/pitr.md#in-place-recovery",
	"zeroctl backup verify":      "../backup/storage.md#verify-a-part",
	"zeroctl brake":              "../ha/failover.md#pausing-automatic-failover",
	"zeroctl clone start":        "../ha/replicas.md#rebuilds",
	"zeroctl config edit":        "configuration.md#changing-the-configuration",
	"zeroctl config edition":     "configuration.md#edition",
	"zeroctl config push":        "configuration.md#changing-the-configuration",
	"zeroctl config rollback":    "configuration.md#changing-the-configuration",
	"zeroctl console":            "../operate/console.md",
	"zeroctl containers apply":   "../operate/containers.md",
	"zeroctl debug bundle":       "../troubleshooting.md#reporting-a-bug",
	"zeroctl events":             "../troubleshooting.md#what-happened-last-night",
	"zeroctl failover":           "../ha/failover.md#failover",
	"zeroctl group drop-replica": "../runbook.md#refused-failovers",
	"zeroctl group encrypt":      "../operate/security.md#tls-from-proxies-to-servers",
	"zeroctl group hands-off":    "../ha/replicas.md#maintenance-mode",
	"zeroctl group import":       "../by-hand/install.md",
	"zeroctl group maintenance":  "../ha/failover.md#pausing-automatic-failover",
	"zeroctl group reads":        "../proxy/read-write-splitting.md",
	"zeroctl group relax-zones":  "../ha/replicas.md#the-zone-rule",
	"zeroctl group reopen":       "../ha/failover.md#restart-of-the-primary",
	"zeroctl group restart":      "../operate/maintenance.md#rolling-restart",
	"zeroctl group set":          "../operate/settings.md",
	"zeroctl group thaw":         "../runbook.md#frozen-groups",
	"zeroctl group verify":       "../ha/verify.md",
	"zeroctl group write-alone":  "../ha/failover.md#asynchronous-fallback",
	"zeroctl invite":             "../start/install.md#later-hosts",
	"zeroctl join":               "../start/install.md",
	"zeroctl leave":              "../operate/hosts.md#leaving",
	"zeroctl load":               "../start/migrating.md#loading-a-dump",
	"zeroctl monitor import":     "../extras/zabbix.md#import-files",
	"zeroctl node drain":         "../extras/tunnels.md#restarting-or-removing-a-node",
	"zeroctl notify add":         "../operate/notifications.md",
	"zeroctl proxy pools":        "../proxy/pooling.md",
	"zeroctl proxy sessions":     "../troubleshooting.md#queries-are-slow",
	"zeroctl proxy top":          "../troubleshooting.md#queries-are-slow",
	"zeroctl repair accounts":    "../start/migrating.md#if-a-dump-has-replaced-the-accounts",
	"zeroctl repair lockout":     "../start/migrating.md#after-the-lock-out",
	"zeroctl secret recover":     "../operate/secrets.md#a-former-or-lost-ca",
	"zeroctl secret rotate":      "../operate/secrets.md#changing-zeros-own-passwords",
	"zeroctl section put":        "apis.md#key-value-store",
	"zeroctl service put":        "../extras/services.md",
	"zeroctl setup":              "../start/install.md",
	"zeroctl site follow":        "../ha/sites.md",
	"zeroctl site promote":       "../ha/sites.md#move-there-and-back",
	"zeroctl snapshot save":      "../operate/hosts.md#back-up-the-keepers",
	"zeroctl status":             "../runbook.md",
	"zeroctl switch abort":       "../ha/switchover.md#steps",
	"zeroctl switch ack":         "../ha/failover.md#after-a-failover",
	"zeroctl switch start":       "../ha/switchover.md",
	"zeroctl switchover":         "../ha/switchover.md",
	"zeroctl transfer add":       "../extras/tunnels.md#port-forwards",
	"zeroctl trust allow":        "../by-hand/certificates.md#plain-op-0-and-zabbix",
	"zeroctl trust close":        "../by-hand/certificates.md#requiring-mtls-in-a-running-fleet",
	"zeroctl trust init":         "../operate/security.md#a-new-fleet",
	"zeroctl trust issue":        "../operate/security.md#operators-viewers-and-clients",
	"zeroctl trust revoke":       "../operate/security.md#revocation",
	"zeroctl trust rotate-ca":    "../operate/security.md#replacing-the-ca",
	"zeroctl trust token":        "../by-hand/certificates.md#enrolling-one-daemon",
	"zeroctl tunnel run":         "../extras/tunnels.md",
	"zeroctl user add":           "../start/application.md",
	"zeroctl user password":      "../start/application.md#change-its-password",
	"zeroctl user replay":        "../proxy/replay.md",
}

// commandList returns a line for cmd and for each command below it, and deletes from links those that it uses.
// A parent without flags only groups its subcommands.
func commandList(cmd *cobra.Command, links map[string]string) (list string) {
	if cmd.Runnable() && (!cmd.HasSubCommands() || cmd.HasFlags()) {
		text := markCode(cmd.Short)
		if link, ok := links[cmd.CommandPath()]; ok {
			delete(links, cmd.CommandPath())
			text = fmt.Sprintf("[%s](%s)", text, link)
		}
		list = fmt.Sprintf("- `%s`: %s.\n", strings.TrimPrefix(cmd.Parent().CommandPath()+" "+cmd.Use, "zeroctl "), text)
	}
	for _, below := range cmd.Commands() {
		list += commandList(below, links)
	}
	return list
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
