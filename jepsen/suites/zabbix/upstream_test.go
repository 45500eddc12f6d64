package zabbix

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// reporter is a zeroproxy that reports to Zabbix. Its name is also its name in Zabbix and the prefix of its hosts.
type reporter struct {
	*fleet.Proc
	http string

	killed         time.Time
	sent, buffered int // just before the kill
}

// site is one fleet that three zeroproxies report to one Zabbix server.
// The proxy p1 also serves MySQL clients. The proxies "active" and "passive" only report, and use TLS.
type site struct {
	*upstream
	stage     *stage.Stage
	reporters []*reporter
}

const (
	siteHosts  = 8 // the cluster, three keepers, a group, two agents and a proxy
	siteItems  = " zabbix.items JOIN zabbix.hosts USING (hostid) "
	siteValues = ` (SELECT itemid, clock, ns, value FROM zabbix.history UNION ALL SELECT itemid, clock, ns, value FROM zabbix.history_uint
		UNION ALL SELECT itemid, clock, ns, value FROM zabbix.history_str UNION ALL SELECT itemid, clock, ns, value FROM zabbix.history_text) v
		JOIN (` + siteItems + `) USING (itemid) `
)

func TestUpstreamSeesTheFleet(t *testing.T) {
	fleet.Variant(t, "TestActiveProxy")
	s := newSite(t, zabbix60(t))
	s.checkFleet()
	since := s.resetCounters()
	s.switchDuringOutage()
	s.checkFailures()
	s.checkNothingLost(since)
}

func TestUpstreamTasksAndAlarms(t *testing.T) {
	onlyLong(t)
	s := newSite(t, zabbix60(t))
	s.checkFleet()
	s.checkTasks()
	s.checkRefusals()
	s.checkAlarms()
}

func newSite(t *testing.T, programs release) *site {
	testkit.NeedMaria(t)
	t.Parallel()
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Moderate})
	ports, err := f.FreePorts(6)
	for err == nil && ports[0] > 32767 { // zabbix_server refuses a higher ListenPort
		ports, err = f.FreePorts(6)
	}
	must(t, err)
	at := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	const server, web, standby, passive, firstHTTP = 0, 1, 2, 3, 4

	s := new(site)
	var staging sync.WaitGroup
	defer staging.Wait()
	staging.Go(func() {
		s.stage, err = stage.Set(t.Context(), f, stage.Config{Proxies: 1, Servers: 2, Drain: 7 * time.Second, ProxyArgs: []string{
			"--zabbix-server", at(standby) + "," + at(server), "--zabbix-prefix", "p1", "--zabbix-config-interval", "1s",
		}})
	})
	s.upstream = newUpstream(t, f, programs, ports[server], ports[web])
	s.importTemplates()
	s.setMacro("{$ZERO.INTERVAL}", "1s")
	s.setMacro("{$ZERO.GRACE}", "2s")
	const activeProxy, passiveProxy, certificate = 5, 6, 4
	s.call("proxy.create", differs(programs, []object{
		{"host": "p1", "status": activeProxy, "proxy_address": "127.0.0.1"},
		{"host": "active", "status": activeProxy, "tls_accept": certificate, "tls_subject": "CN=zero,O=Example"},
		{"host": "passive", "status": passiveProxy, "tls_connect": certificate, "tls_subject": "CN=zero,O=Example",
			"interface": object{"useip": 1, "ip": "127.0.0.1", "dns": "", "port": strconv.Itoa(ports[passive])}},
	}, []object{
		{"name": "p1", "operating_mode": 0, "allowed_addresses": "127.0.0.1"},
		{"name": "active", "operating_mode": 0, "tls_accept": certificate, "tls_subject": "CN=zero,O=Example"},
		{"name": "passive", "operating_mode": 1, "tls_connect": certificate, "tls_subject": "CN=zero,O=Example",
			"address": "127.0.0.1", "port": strconv.Itoa(ports[passive])},
	}))
	must(t, s.server.Start(t.Context()))
	staging.Wait()
	must(t, err)
	s.reporters = []*reporter{
		{Proc: s.stage.Proxies[0].Proc, http: s.stage.Proxies[0].HTTP()},
		s.startReporter("active", at(firstHTTP), "--zabbix-server", at(server)),
		s.startReporter("passive", at(firstHTTP+1), "--zabbix-listen", at(passive), "--zabbix-from", "127.0.0.1", "--zabbix-version", programs.version),
	}
	return s
}

func (s *site) startReporter(name, http string, flags ...string) *reporter {
	bin, err := s.fleet.BinDir(s.t.Context())
	must(s.t, err)
	if s.fleet.Closed() {
		file, err := s.fleet.FirstJoinFile(s.t.Context(), "zeroproxy")
		must(s.t, err)
		flags = append(flags, "--join-file", file)
	}
	p := s.proc(name, bin+"/zeroproxy", append(flags, "--name", name, "--data", s.path(name+"/data"), "--keepers", s.fleet.KeeperAddrs(), "--http", http,
		"--zabbix-prefix", name, "--zabbix-config-interval", "1s", "--zabbix-tls-subject", "CN=zabbix,O=Example",
		"--zabbix-tls-ca-file", s.path("ca.crt"), "--zabbix-tls-cert-file", s.path("zero.crt"), "--zabbix-tls-key-file", s.path("zero.key"))...)
	must(s.t, p.Start(s.t.Context()))
	return &reporter{Proc: p, http: http}
}

// metric waits for a metric to reach a minimum, and returns its value.
func (s *site) metric(r *reporter, name string, least int) (n int) {
	s.t.Helper()
	pattern := regexp.MustCompile(`(?m)^` + name + `\S* (\d+)$`)
	await(s.t, func() error {
		_, body, err := fleet.Get(s.t.Context(), "http://"+r.http+"/metrics")
		match := pattern.FindSubmatch(body)
		if match != nil {
			n, err = strconv.Atoi(string(match[1]))
		}
		return expect(match != nil && n >= least, "%s: %s is %d, want at least %d: %v", r.Name(), name, n, least, err)
	})
	return n
}

// received waits until every reporter has delivered a value of an item.
func (s *site) received(host, key, value string) {
	s.t.Helper()
	s.shows(len(s.reporters), "SELECT COUNT(DISTINCT host) FROM"+siteValues+"WHERE host LIKE ? AND key_ = ? AND value = ?", "%-"+host, key, value)
}

// alarms waits for the number of hosts on which a trigger has fired.
func (s *site) alarms(trigger string, want int) {
	s.t.Helper()
	s.shows(want, "SELECT COUNT(*) FROM zabbix.triggers WHERE description = ? AND value = 1", trigger)
}

func (s *site) agentHost(i int) string {
	return "agent-" + strings.ReplaceAll(s.stage.Servers[i].Addr(), ":", "_")
}

func (s *site) checkFleet() {
	s.shows(siteHosts*len(s.reporters), "SELECT COUNT(*) FROM zabbix.autoreg_host")
	s.shows(siteHosts*len(s.reporters), "SELECT COUNT(*) FROM zabbix.interface WHERE available = 1")
	s.shows("", "SELECT GROUP_CONCAT(host, ' ', key_) FROM"+siteItems+"WHERE "+s.proxyColumn()+" AND itemid NOT IN (SELECT itemid FROM"+siteValues+
		") AND NOT (host LIKE ? AND key_ RLIKE 'lag|received|applied')", "%-"+s.agentHost(0)) // a primary does not replicate
	s.received("group-orders", "zero.group.writable", "0")
	s.received("cluster", "zero.cluster.status", "ok")
	s.received(s.agentHost(1), "zero.agent.role", "replica")
}

// resetCounters restarts the reporters with empty buffers. The server has cached all items by now, so it must store every later value.
func (s *site) resetCounters() time.Time {
	for _, r := range s.reporters {
		must(s.t, r.Stop(s.t.Context()))
		must(s.t, os.RemoveAll(r.Dir()+"/data/zabbix/values"))
	}
	since := time.Now()
	for _, r := range s.reporters {
		must(s.t, r.Start(s.t.Context()))
	}
	return since
}

// collect waits until every reporter has buffered the values of further rounds.
func (s *site) collect(rounds int) {
	for range rounds {
		var before []int
		for _, r := range s.reporters {
			before = append(before, s.metric(r, "zero_zabbix_proxy_buffered_values", 0))
		}
		for i, r := range s.reporters {
			s.metric(r, "zero_zabbix_proxy_buffered_values", before[i]+1)
		}
	}
}

// switchDuringOutage holds a write while Zabbix is down, and then kills the reporters. Only their disks know of that write.
func (s *site) switchDuringOutage() {
	t, ctx := s.t, s.t.Context()
	for _, r := range s.reporters {
		s.metric(r, "zero_zabbix_proxy_sent_values_total", 1)
	}
	must(t, s.server.Stop(ctx))
	s.collect(size(0, 40)) // the long form needs several batches
	s.switchSlowly()
	for _, r := range s.reporters {
		r.sent = s.metric(r, "zero_zabbix_proxy_sent_values_total", 0)
		r.buffered = s.metric(r, "zero_zabbix_proxy_buffered_values", 1)
		must(t, r.Kill())
		r.killed = time.Now()
		must(t, r.Start(ctx))
		s.metric(r, "zero_zabbix_proxy_buffered_values", r.buffered+1)
	}
	must(t, s.server.Start(ctx))
	s.received("group-orders", "zero.group.held", "1")
	s.received("group-orders", "zero.group.writable", "1")
	s.alarms("The primary has changed", len(s.reporters))
}

// switchSlowly delays a switch with a running statement, until the reporters have seen a held write.
// An idle transaction would make the keeper let that write through.
func (s *site) switchSlowly() {
	t, ctx := s.t, s.t.Context()
	must(t, s.stage.Healthy(ctx))
	must(t, s.stage.Fleet.AwaitSettled(ctx, stage.Group, 1))
	db, err := s.stage.Open(s.stage.Proxies[0])
	must(t, err)
	defer db.Close()
	tx, err := db.BeginTx(ctx, nil)
	must(t, err)
	const sleep = "SELECT SLEEP(600)"
	slept := make(chan struct{})
	go func() {
		defer close(slept)
		_, _ = tx.ExecContext(ctx, sleep) // KILL QUERY ends it, with or without an error
	}()
	var sleeper string
	await(t, func() (err error) {
		sleeper, err = s.stage.Servers[0].Value(ctx, "SELECT IFNULL(MAX(ID), 0) FROM information_schema.PROCESSLIST WHERE INFO = '"+sleep+"'")
		return expect(err == nil && sleeper != "0", "the statement does not run: %v", err)
	})
	done := make(chan error, 2)
	go func() {
		done <- s.stage.Zeroctl(ctx, nil, "switch", "start", "--group", stage.Group, "--to", "1", "--reason", "test")
	}()
	await(t, func() error {
		return expect(s.metric(s.reporters[0], "zero_proxy_group_open", 0) == 0, "the switch holds no writes")
	})
	go func() {
		_, err := db.ExecContext(ctx, "CREATE TABLE held (id INT PRIMARY KEY)")
		done <- err
	}()
	s.collect(3)
	must(t, s.stage.Servers[0].Exec(ctx, "KILL QUERY "+sleeper))
	<-slept
	must(t, tx.Rollback())
	must(t, <-done)
	must(t, <-done)
}

func (s *site) checkFailures() {
	keeper := s.stage.Keepers[0]
	must(s.t, keeper.Kill())
	s.shows(len(s.reporters), `SELECT COUNT(*) FROM zabbix.interface JOIN zabbix.hosts USING (hostid)
		WHERE host LIKE ? AND available = 2 AND error LIKE '%connection refused%'`, "%-keeper-"+keeper.Name())
	s.alarms("The keeper does not answer", len(s.reporters))
}

// checkNothingLost ends the collection, and compares the reporters' counts with the rows in Zabbix's database.
func (s *site) checkNothingLost(since time.Time) {
	s.setMacro("{$ZERO.INTERVAL}", "1d")
	for _, r := range s.reporters {
		// The restarted process cannot count what it has lost, so the killed process is asked too.
		s.shows(r.sent+r.buffered, "SELECT LEAST(COUNT(*), ?) FROM"+siteValues+"WHERE host LIKE ? AND clock * 1000000000 + ns BETWEEN ? AND ?",
			r.sent+r.buffered, r.Name()+"-%", since.UnixNano(), r.killed.UnixNano())
		var stored string
		await(s.t, func() error {
			stored = s.value("SELECT COUNT(*) FROM"+siteValues+"WHERE host LIKE ? AND (clock, ns) > (?, ?)", r.Name()+"-%", since.Unix(), since.Nanosecond())
			collected := r.sent
			for _, name := range []string{"buffered_values", "sent_values_total", "dropped_values_total"} {
				collected += s.metric(r, "zero_zabbix_proxy_"+name, 0)
			}
			return expect(stored == strconv.Itoa(collected), "%s collected %d values, and Zabbix stored %s", r.Name(), collected, stored)
		})
		s.t.Logf("Zabbix stored all %s values of %s", stored, r.Name())
	}
	s.shows("", "SELECT GROUP_CONCAT(error) FROM zabbix.item_rtdata WHERE state = 1")
}

// checkTasks adds a foreign item, deletes a host, and presses "Execute now".
func (s *site) checkTasks() {
	const checkNow = 6
	s.setMacro("{$ZERO.INTERVAL}", "1d")
	for _, r := range s.reporters {
		host := s.hostID(r.Name() + "-cluster")
		s.call("item.create", object{"hostid": host, "name": "foreign", "key_": "system.uptime", "type": 0, "value_type": 3, "delay": "1s",
			"interfaceid": s.value("SELECT interfaceid FROM zabbix.interface WHERE hostid = ?", host)})
		s.call("host.delete", []string{s.hostID(r.Name() + "-proxy-demo-p1")})
	}
	s.shows(siteHosts*len(s.reporters), "SELECT COUNT(*) FROM zabbix.hosts WHERE "+s.proxyColumn())
	for _, r := range s.reporters {
		s.metric(r, "zero_zabbix_proxy_unsupported_items", 1) // the new interval is in use
		item, pressed := s.value("SELECT itemid FROM"+siteItems+"WHERE host = ? AND key_ = 'zero.up'", r.Name()+"-cluster"), time.Now()
		s.call("task.create", []object{{"type": checkNow, "request": object{"itemid": item}}})
		s.shows(1, "SELECT COUNT(*) > 0 FROM zabbix.history_uint WHERE itemid = ? AND (clock, ns) > (?, ?)", item, pressed.Unix(), pressed.Nanosecond())
	}
	s.shows(len(s.reporters), "SELECT COUNT(*) FROM zabbix.item_rtdata WHERE state = 1 AND error LIKE 'zeroproxy collects only%'")
}

func (s *site) checkRefusals() {
	const diagnostics, manualAction, onProxy = 1, 2, 2
	s.call("script.create", object{"name": "true", "command": "true", "type": 0, "scope": manualAction, "execute_on": onProxy})
	for _, r := range s.reporters {
		s.call("task.create", []object{{"type": diagnostics, s.proxyColumn(): s.proxyID(r.Name()), "request": object{"historycache": object{"stats": "extend"}}}})
		_, err := s.try("script.execute", object{"scriptid": s.value("SELECT scriptid FROM zabbix.scripts"), "hostid": s.hostID(r.Name() + "-cluster")})
		must(s.t, expect(strings.Contains(fmt.Sprint(err), "runs no remote commands"), "a script on %s: %v", r.Name(), err))
	}
	s.shows(len(s.reporters), "SELECT COUNT(*) FROM zabbix.task_result WHERE info LIKE '%no diagnostics%'")
}

// checkAlarms shows that the loss of the keepers' majority, or of a reporter, causes no flood of alarms.
func (s *site) checkAlarms() {
	s.setMacro("{$ZERO.INTERVAL}", "1s")
	s.setMacro("{$ZERO.NODATA}", "30s")
	must(s.t, s.stage.Keepers[0].Kill())
	must(s.t, s.stage.Keepers[1].Kill())
	s.alarms("No leader of the keepers answers", len(s.reporters))
	s.alarms("The keeper does not answer", 2*len(s.reporters))
	must(s.t, s.reporters[1].Kill())
	killed := time.Now()
	must(s.t, s.reporters[1].Start(s.t.Context(), "--zabbix-name", "misspelt"))
	await(s.t, func() error {
		log := s.reporters[1].LogTail(5)
		return expect(strings.Contains(log, `misspelt\" not found`), "the log lacks the server's reason:\n%s", log)
	})
	s.shows(1, "SELECT MAX(clock) > ? FROM zabbix.history_uint", killed.Unix()+30) // the server's timer takes up to 30 s more
	s.alarms("zeroproxy sends no data", 1)
	for _, quiet := range []string{"The agent is silent", "The database is down", "The proxy is not up"} {
		s.alarms(quiet, 0)
	}
}
