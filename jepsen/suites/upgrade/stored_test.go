package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// smallLogs are the flags with which a keeper's state lies partly in snapshots and partly in the log.
var smallLogs = []string{"--snapshot-entries", "20", "--trailing-entries", "10", "--snapshot-interval", "500ms"}

func TestStoredData(t *testing.T) {
	testkit.NeedMaria(t)
	t.Parallel()
	for _, name := range release.Names()[1:] { // the first has no history, tunnels or backups; TestStoredKeepers opens its keepers' data
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			storedData(t, name, testkit.FlavorMariaDB)
		})
	}
}

func TestMySQLStoredData(t *testing.T) {
	testkit.NeedMySQL(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(testkit.MySQLDir(), "bin")) // a restore looks there for mysqld
	for _, name := range slices.DeleteFunc(release.Names(), release.Early) {
		t.Run(name, func(t *testing.T) { storedData(t, name, testkit.FlavorMySQL) })
	}
}

// storedData uses all that a release can store. After the early releases, that includes a closed fleet and an encrypted, rewound archive.
func storedData(t *testing.T, from, flavor string) {
	fleet.OldData(t, from)
	early := release.Early(from)
	var lease fleet.Lease
	if !early {
		lease = fleet.Lease{Length: 6 * time.Second, Because: "a released agent whose restart nearly outlasts its lease kills a slow server"}
	}
	s := newSite(t, from, byHand(from, flavor), stage.Config{
		Proxies: 1, Servers: 2, Switch: []string{"policy: lossless"}, Lease: lease,
		KeeperArgs: smallLogs,
	})
	s.runsRelease(from, true)
	if !early {
		s.addBackupKey()
	}
	s.addSections()
	s.addTunnel()
	s.addMonitoring()
	s.addRows()
	var abandoned history
	if !early {
		abandoned = s.addRewind(1)
	}
	answers, certificate := s.answers(), s.certificate()
	outage := s.stopAll()
	archive, memories := s.archive(), s.memories()
	stopped := time.Now()

	s.install(todaysPrograms(t))
	s.same("backup list", archive, s.archive())
	s.restores(s.rows)
	if !early {
		s.restores(abandoned.rows, "--to-gtid", abandoned.end)
		s.restoreNeedsKey()
	}

	// Without keepers, the daemons have only their own files.
	s.agentsKnowTheirServers()
	ready := s.startAlone()
	s.reaches(s.serviceURL, "zero_")
	if s.certificate() != certificate {
		s.t.Error("the proxy has another certificate")
	}
	s.reads(s.rows)
	s.same("agent.json", memories, s.memories(), "highWater") // the mark may rise

	s.startKeepers()
	s.must(ready())
	s.runsRelease(from, false)
	s.reaches(s.tunnelURL, "zero_")
	s.must(s.Healthy(s.ctx))
	// A part of some answers comes with the daemons' next heartbeats.
	s.eventually("zeroctl answers as the release did", func() error { return s.changes(answers) })
	s.eventually("the proxy sends what the release had buffered", func() error { return s.hasValue("zero-cluster", "zero.up", "", outage, stopped) })

	// The installation goes on, and extends the release's archive.
	s.send("rows", "43")
	s.insert()
	s.switchTo(0)
	s.insert()
	s.archived(0)
	s.restores(s.rows)
	s.ctl("backup", "create", stage.Group)
	s.ctl(s.withKey("verify")...)
}

// questions returns zeroctl's commands about stored data. Each has the keys of its answer that describe running processes instead.
func (s *site) questions() map[string][]string {
	questions := map[string][]string{
		"section list --data": nil, "config list": nil, "config show": {"proxies"}, "config show 1.0.0": {"proxies"},
		"group show " + stage.Group: {"detail", "cooldownLeftMs", "lagMs", "archiveAgeMs", "held"}, "switch list": nil, "backup status": nil,
		"service list": nil, "transfer list": nil,
		"node list": {"connectionId", "connectionTime", "since", "version"}, "client list": {"login", "since"},
		"tunnel show --dir " + s.laptopDir(): nil, "tunnel show --dir " + s.agentTunnelDir(): nil,
		"monitor proxy list": {"contact"}, "monitor host list": {"availability", "since", "error"},
		"monitor item list": nil, "monitor macro list": nil,
		"monitor history batch rows --since 1h": nil, "monitor history batch note --since 1h": nil,
	}
	if s.Fleet.Closed() {
		questions["trust status"] = []string{"callers", "holds"}
		questions["backup rewind --status "+stage.Group] = nil
	}
	return questions
}

// answers returns the answer to each question.
func (s *site) answers() map[string]any {
	answers := map[string]any{}
	for line := range s.questions() {
		var answer any
		s.eventually(line, func() error { return s.ask(&answer, strings.Fields(line)...) })
		answers[line] = answer
	}
	return answers
}

// changes asks each question again, and returns what the answers have lost.
func (s *site) changes(answers map[string]any) (all error) {
	for line, ignored := range s.questions() {
		var now any
		err := s.ask(&now, strings.Fields(line)...)
		if path := missing(answers[line], now, ignored); err == nil && path != "" {
			err = fmt.Errorf("zeroctl %s has changed at %s", line, path)
		}
		all = errors.Join(all, err)
	}
	return all
}

// archive returns the list of backups.
func (s *site) archive() map[string]any {
	var list map[string]any
	s.must(s.ask(&list, "backup", "list", stage.Group, "--storage", s.store))
	return list
}

// memories returns each agent's agent.json.
func (s *site) memories() map[string]any {
	memories := map[string]any{}
	for _, a := range s.Agents {
		text, err := os.ReadFile(filepath.Join(s.dataDir(a.Proc), "agent.json"))
		s.must(err)
		var memory any
		s.must(json.Unmarshal(text, &memory))
		memories[a.Name()] = memory
	}
	return memories
}

// same requires that the JSON value now still holds all of was.
func (s *site) same(what string, was, now any, ignored ...string) {
	s.t.Helper()
	if path := missing(was, now, ignored); path != "" {
		s.t.Errorf("%s has changed at %s", what, path)
	}
}

// runsRelease checks which programs the keepers run.
func (s *site) runsRelease(name string, want bool) {
	for _, k := range s.Keepers {
		_, body, err := fleet.Get(s.ctx, k.URL("/version"))
		s.must(err)
		if strings.Contains(string(body), `"`+name+`"`) != want {
			s.t.Fatalf("%s has the version %s; want release %s: %t", k.Name(), body, name, want)
		}
	}
}

// stopAll first stops k1, to which the proxy reports. It returns a time after which the proxy has buffered a value.
func (s *site) stopAll() time.Time {
	s.must(s.Keepers[0].Stop(s.ctx))
	outage := time.Now()
	before, err := s.buffered()
	s.must(err)
	s.eventually("the proxy buffers values", func() error {
		values, err := s.buffered()
		if err == nil && values < before+2 { // the first may have been collected earlier
			err = fmt.Errorf("%d values wait, and %d waited before", values, before)
		}
		return err
	})
	for _, p := range s.daemons()[1:] {
		s.must(p.Stop(s.ctx))
	}
	return outage
}

// buffered returns the number of values that the proxy could not report yet.
func (s *site) buffered() (values int, err error) {
	_, body, err := fleet.Get(s.ctx, s.Proxies[0].URL("/metrics"))
	if err != nil {
		return 0, err
	}
	_, line, _ := strings.Cut(string(body), "\nzero_zabbix_proxy_buffered_values ")
	_, err = fmt.Sscan(line, &values)
	return values, err
}

// agentsKnowTheirServers shows that the agents read agent.json: each refuses its directory for another server.
func (s *site) agentsKnowTheirServers() {
	for _, a := range s.Agents {
		if err := a.Start(s.ctx, "--mysql", s.freeAddr()); err == nil || !strings.Contains(err.Error(), "is of "+a.Maria.Addr()) {
			s.t.Fatalf("%s must refuse another server, and name its own: %v", a.Name(), err)
		}
	}
}

// startAlone starts everything but the keepers. ready waits until the proxy and the agents are ready, which takes keepers.
func (s *site) startAlone() (ready func() error) {
	proxy := s.together(1, func(int) error { return s.Proxies[0].Start(s.ctx, s.reportArgs()...) })
	agents := s.together(len(s.Agents), func(i int) error { return s.Agents[i].Start(s.ctx, s.agentArgs(i)...) })
	for _, p := range []*fleet.Proc{s.node.Proc, s.laptop, s.dial} {
		s.must(p.Start(s.ctx))
	}
	for _, a := range s.Agents {
		s.reaches(a.URL("/metrics"), "zero_agent_database_up 1")
	}
	return func() error { return errors.Join(proxy(), agents()) }
}

// reads counts the rows through the proxy.
func (s *site) reads(want int) {
	db, err := s.Open(s.Proxies[0])
	s.must(err)
	defer db.Close()
	var rows int
	s.must(db.QueryRowContext(s.ctx, "SELECT COUNT(*) FROM notes").Scan(&rows))
	if rows != want {
		s.t.Errorf("the proxy shows %d rows, want %d", rows, want)
	}
}

func (s *site) startKeepers() {
	s.must(s.together(len(s.Keepers), func(i int) error { return s.Keepers[i].Start(s.ctx) })())
}

// together calls fn for 0 … n-1 in the background.
func (s *site) together(n int, fn func(i int) error) (wait func() error) {
	var wg sync.WaitGroup
	s.t.Cleanup(wg.Wait)
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = fn(i) })
	}
	return func() error {
		wg.Wait()
		return errors.Join(errs...)
	}
}
