package zabbix

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestActiveProxy(t *testing.T) { acceptProxy(newLab(t), false) }
func TestPassiveProxy(t *testing.T) {
	fleet.Variant(t, "TestPassiveProxy70")
	acceptProxy(newLab(t), true)
}

// acceptProxy uses a real proxy and its agent, and kills the leader halfway.
func acceptProxy(l *lab, passive bool) {
	secret := rand.Text()
	l.write("secrets/token", secret+"\n")
	l.startKeepers("--monitor-commands", "--monitor-secrets-dir", l.path("secrets"))
	flags, settings := []string{"--allow", l.ip(branch)}, []string{"Server=" + l.addresses(l.leader(), fleet.KeeperPort, ";")}
	if passive {
		flags, settings = []string{"--address", l.ip(branch), "--config-every", "2s"}, []string{"ProxyMode=1", "Server=" + l.ip(0) + "/24"}
	}
	l.addTrapper(append(flags, "--commands")...)
	l.addChecks()
	proxy := l.startProxy(settings...)
	l.trap(1)
	agent := l.startAgent("newcomer", "ServerActive=127.0.0.1", "HostMetadata=rack 7")
	l.measures("db1", "agent.ping", "1")
	l.measures("db1", secretKey, strconv.Itoa(len(secret)))
	l.measures("db1", "agent.hostname", "comer")
	l.checkReports()
	if l.programs.version == "7.0" {
		l.checkProxy70(proxy)
	}

	killed := l.keepers[l.leader()]
	l.must(killed.Kill())
	l.trap(500)
	l.measures("db1", "agent.ping", "1")
	l.complete()
	l.must(killed.Launch())
	l.checkTasks()

	l.must(agent.Kill())
	l.lists("availability", func(a api.MonitorListAnswer) bool {
		return a.Hosts[0].Availability == "unavailable" && strings.Contains(a.Hosts[0].Error, "Connection refused")
	})
	l.complete()
	l.absent(secret, "k? k?.log")
}

const secretKey = "system.run[expr length {$TOKEN}]"

func (l *lab) addChecks() {
	l.monitor("macro", "add", "TOKEN", "--host", "db1", "--secret", "token")
	l.monitor("macro", "add", "SPAN", "--value", "avg1")
	l.addItem("db1", "agent.ping", "agent", "unsigned")
	l.addItem("db1", "system.cpu.load[all,{$SPAN}]", "agent", "float")
	l.addItem("db1", secretKey, "agent", "unsigned")
	l.addItem("db1", "agent.hostname", "agent", "char", "--step", `regex,new(.*),\1`)
	l.addItem("db1", "no.such.key", "agent", "text")
	l.addItem("db1", "agent.variant", "agent", "unsigned", "--every", "24h")
}

func (l *lab) checkReports() {
	l.lists("proxy list", func(a api.MonitorListAnswer) bool {
		return strings.HasPrefix(a.Proxies[0].Contact.Version, l.programs.version)
	})
	l.lists("availability", func(a api.MonitorListAnswer) bool { return a.Hosts[0].Availability == "available" })
	l.lists("registration list", func(a api.MonitorListAnswer) bool {
		return len(a.Registrations) == 1 && a.Registrations[0].Host == "newcomer" && a.Registrations[0].Metadata == "rack 7"
	})
	for key, unsupported := range map[string]bool{"system.cpu.load[all,{$SPAN}]": false, "no.such.key": true} {
		l.history("db1", key, func(got []api.HistoryValue) error {
			return expect(len(got) > 0 && got[0].Unsupported == unsupported, "got %+v", got)
		})
	}
}

func (l *lab) checkTasks() {
	l.monitor("task", "run", "db1", "agent.variant", "--wait", "0")
	l.monitor("task", "run", "db1", "--command", "exit 3", "--via", "proxy", "--wait", "0")
	var task api.MonitorTask
	l.must(json.Unmarshal([]byte(l.monitor("task", "run", "db1", "--command", "echo once | tee -a "+l.path("runs"), "-o", "json")), &task))
	l.must(expect(task.State == api.MonitorTaskDone && task.Output == "once" && task.By != "" && task.From != "", "the task: %+v", task))
	l.lists("task list", func(a api.MonitorListAnswer) bool {
		return slices.ContainsFunc(a.Tasks, func(t api.MonitorTask) bool { return t.Command == "exit 3" && t.State == api.MonitorTaskFailed })
	})
	l.history("db1", "agent.variant", func(got []api.HistoryValue) error { return expect(len(got) > 0, "the check has not run") })
	runs, err := os.ReadFile(l.path("runs"))
	l.must(expect(string(runs) == "once\n", "the command wrote %q: %v", runs, err))
}

// The operator starts a proxy before adding it, and then allows the wrong address.
func TestUnknownProxyIsAdded(t *testing.T) {
	fleet.Variant(t, "TestActiveProxy")
	l := newLab(t)
	l.startKeepers()
	proxy := l.startProxy("Server=" + l.at((l.leader()+1)%3, fleet.KeeperPort))
	l.logged(proxy, `proxy "dc1" not found`)
	l.lists("unknown", func(a api.MonitorListAnswer) bool { return len(a.Unknown) == 1 && a.Unknown[0].Name == "dc1" })
	l.addTrapper()
	l.logged(proxy, "connection is not allowed")
	l.monitor("rule", "add", "trappers", "--proxy", "dc1", "--range", "127.0.0.1", "--check", "tcp:10051", "--every", "1s")
	l.monitor("proxy", "add", "dc1", "--allow", l.ip(branch), "--replace")
	l.trap(1)
	l.complete()
	res := l.tryMonitor("task", "run", "db1", "--command", "true")
	l.must(expect(res.Code != 0 && strings.Contains(res.Stderr, "--monitor-commands"), "a command without permission: %+v", res))

	l.must(proxy.Restart(l.Context())) // a discoverer that starts without rules sleeps for a minute
	l.lists("discovery", func(a api.MonitorListAnswer) bool {
		return slices.ContainsFunc(a.Discoveries, func(d api.MonitorDiscovery) bool { return d.Port == zabbixPort && d.Up })
	})
	l.trap(2) // in a new session
	l.complete()

	l.monitor("host", "remove", "db1")
	await(t, func() error {
		return expect(l.send(l.at(branch, zabbixPort), "db1 trap x").Code == 2, "the proxy still has the removed host")
	})
}
