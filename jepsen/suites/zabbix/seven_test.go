package zabbix

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestActiveProxy70(t *testing.T) {
	fleet.Variant(t, "TestActiveProxy")
	acceptProxy(newLabOf(t, zabbix70(t)), false)
}

func TestPassiveProxy70(t *testing.T) {
	fleet.Variant(t, "TestActiveProxy")
	acceptProxy(newLabOf(t, zabbix70(t)), true)
}

func TestActiveAgent70(t *testing.T) {
	fleet.Variant(t, "TestActiveAgent270")
	acceptAgent70(newLabOf(t, zabbix70(t)), (*lab).startWebAgent)
}

func TestActiveAgent270(t *testing.T) {
	fleet.Variant(t, "TestActiveAgent")
	acceptAgent70(newLabOf(t, zabbix70(t)), (*lab).startWebAgent2)
}

// slowKey takes longer than the 3 seconds that an item without a timeout has at a 7.0 proxy.
const slowKey = "system.run[sleep 4; echo 1]"

// checkProxy70 adds to a running proxy what only 7.0 does: an item's timeout, scans that end with a record of their own, and revisions.
func (l *lab) checkProxy70(proxy *fleet.Proc) {
	l.monitor("rule", "add", "trappers", "--proxy", "dc1", "--range", "127.0.0.1", "--check", "tcp:10051", "--every", "1s")
	l.addItem("db1", slowKey, "agent", "unsigned", "--check-timeout", "30s", "--every", "6s")
	l.measures("db1", slowKey, "1")
	l.monitor("item", "remove", "db1", slowKey)
	l.lists("discovery", func(a api.MonitorListAnswer) bool {
		return slices.ContainsFunc(a.Discoveries, func(d api.MonitorDiscovery) bool { return d.Port == zabbixPort && d.Up })
	})
	// The proxy logs each configuration that it receives. Its requests must go on without one.
	var received int
	var since time.Time
	l.lists("proxy list", func(a api.MonitorListAnswer) bool {
		asked := a.Proxies[0].Contact.Config
		if n := strings.Count(proxy.LogTail(5000), "received configuration data"); n != received {
			received, since = n, time.Now()
		}
		return received > 0 && asked.Sub(since) > 2*time.Second
	})
	l.absent("unreadable or incomplete", "k?.log")
}

// acceptAgent70 adds an item with a timeout, and looks for heartbeats among the refused requests.
func acceptAgent70(l *lab, start func(*lab, string) *fleet.Proc) {
	acceptAgent(l, start)
	l.addItem("web", "agent.version", "active", "char", "--check-timeout", "30s")
	l.history("web", "agent.version", func(got []api.HistoryValue) error {
		return expect(len(got) > 0 && strings.HasPrefix(got[0].Value, "7.0."), "got %+v", got)
	})
	l.absent("do not serve the request", "k?.log")
}

// The reporters find or are told the version, and follow the server's increments: a new item, a deleted host and a changed macro.
func TestUpstream70(t *testing.T) {
	fleet.Variant(t, "TestUpstreamSeesTheFleet")
	s := newSite(t, zabbix70(t))
	s.checkFleet()
	const current = 1
	s.shows(len(s.reporters), "SELECT COUNT(*) FROM zabbix.proxy_rtdata WHERE compatibility = ?", current)
	s.checkTasks()
	if *long {
		s.checkRefusals()
		s.checkWrongVersion()
	}
}

// checkWrongVersion starts a passive reporter without --zabbix-version, to which the server sends no configuration.
func (s *site) checkWrongVersion() {
	ports, err := s.fleet.FreePorts(2)
	must(s.t, err)
	const certificate = 4
	s.call("proxy.create", object{"name": "old", "operating_mode": 1, "tls_connect": certificate, "address": "127.0.0.1", "port": fmt.Sprint(ports[0])})
	s.startReporter("old", fmt.Sprint("127.0.0.1:", ports[1]), "--zabbix-listen", fmt.Sprint("127.0.0.1:", ports[0]), "--zabbix-from", "127.0.0.1")
	await(s.t, func() error {
		res, err := s.fleet.Zeroctl(s.t.Context(), "status", "-o", "json")
		return expect(strings.Contains(res.Stdout, "zeroproxy old reports to a Zabbix server"), "status: %v: %+v", err, res)
	})
}
