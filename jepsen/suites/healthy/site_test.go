package healthy

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// patience bounds every wait.
	patience = 45 * time.Second
	group    = "orders"
	cluster  = "shop"
	database = "shop"
	// password is that of the application and of the proxies.
	password = "site-password"
)

// writesPerSecond is the rate of the client's four connections together. A commit costs MySQL more.
var writesPerSecond = pick(20, 10)

// The first host of each kind.
const (
	keeperHost = 0
	proxyHost  = 3
	serverHost = 5
	spareHost  = 8
)

// brisk makes the daemons notice things sooner. They are variables, because a release ignores those that it does not know.
var brisk = []string{"ZERO_LOST_AFTER=8s", "ZERO_REHEARSE_EVERY=1s"}

// site is an installation with one host group, and a client that writes.
type site struct {
	*testing.T
	begun   time.Time
	fleet   *fleet.Fleet
	keepers []*fleet.Keeper
	proxies []*fleet.Proxy
	servers []*server // the members of the host group
	load    *load.Load

	agentAccount, replicationAccount fleet.Account

	features            fleet.Features
	settings            map[string]string // the configuration's switch section
	observer, handedOff *server
	rules               map[fault.Pair]fault.Rule
	last                status // the newest answer
	units               units
}

// newSite returns when status exits with 0 and the client writes. Everything lies in memory.
func newSite(t *testing.T, open bool, features fleet.Features) *site {
	testkit.Need(t, "nsenter")
	if flavor == testkit.FlavorMySQL {
		testkit.Need(t, testkit.MySQLProgram("mysqld"), testkit.MySQLProgram("mysql"))
	} else {
		testkit.NeedMaria(t)
		testkit.Need(t, "mariadb", "mariadb-backup")
	}
	fleet.Reserve(t, pick(fleet.Loaded, fleet.Core))
	s := &site{T: t, features: features, begun: time.Now(), rules: map[fault.Pair]fault.Rule{}, settings: map[string]string{
		"frequency": "1s", "safe_lag": "3s",
	}}
	opts := fleet.Options{Hosts: spareHost + 1, TempDir: s.memory(), Keep: true, Output: io.Discard}
	if open {
		opts.Trust = api.TrustOpen
	}
	s.fleet = fleet.ForTest(t, opts)
	s.agentAccount, s.replicationAccount = s.fleet.Accounts(password)
	if !s.fleet.Shipped() { // make healthy-control
		s.settings["auto_failover"] = "true"
	}
	t.Cleanup(s.keepLogs)
	s.startUnits()
	s.makeKeepers()
	var dbs []*fleet.Maria
	for i, zone := range []string{"a", "a", "b"} {
		s.servers = append(s.servers, s.newServer(serverHost+i, zone))
		dbs = append(dbs, s.servers[i].Maria)
	}
	for _, k := range s.keepers {
		s.must(k.Launch())
	}
	s.must(s.fleet.StartGroup(s.Context(), dbs, password))
	s.servers[0].sql("CREATE DATABASE "+database, "CREATE USER app IDENTIFIED BY '"+password+"'", "GRANT ALL ON "+database+".* TO app",
		"CREATE TABLE shop.stock (id INT PRIMARY KEY, amount INT)", "INSERT INTO shop.stock SELECT seq, 0 FROM "+numbers(1))
	_, err := s.fleet.Leader(s.Context())
	s.must(err)
	for _, r := range s.servers {
		s.must(r.agent.Launch())
	}
	s.push()
	for i := range 2 {
		s.proxies = append(s.proxies, s.newProxy(fmt.Sprint("p", i+1), proxyHost+i))
	}
	s.must(fleet.StartAll(s.Context(), s.proxies...))
	s.recovers()
	s.startLoad()
	return s
}

// memory mounts the volume of the whole site. The unmount removes every file, and the volumes below.
func (s *site) memory() string {
	dir, err := os.MkdirTemp("", "healthy-")
	s.must(err)
	s.Cleanup(func() { s.must(os.Remove(dir)) })
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=2g"); err != nil {
		testkit.Missing(s, "root", err)
	}
	s.Cleanup(func() { s.must(unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

// keepLogs copies a failed run's logs out of memory, if ZERO_KEEP_FAILED asks for that.
func (s *site) keepLogs() {
	if !s.Failed() || os.Getenv("ZERO_KEEP_FAILED") != "1" {
		return
	}
	dir, err := os.MkdirTemp("", "healthy-logs-")
	s.must(err)
	logs, err := filepath.Glob(s.path("*.log"))
	s.must(err)
	for _, log := range logs {
		text, err := os.ReadFile(log)
		s.must(err)
		s.must(os.WriteFile(filepath.Join(dir, filepath.Base(log)), text, 0o600))
	}
	s.Logf("the logs are kept in %s", dir)
}

func (s *site) path(name string) string { return filepath.Join(s.fleet.Dir(), name) }

// volume mounts a small file system for one process.
func (s *site) volume(name string) string {
	dir := s.path(name + "-volume")
	s.must(os.Mkdir(dir, 0o700))
	s.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size=48m,mode=700"))
	return dir
}

// volumeOf returns what volume mounted.
func (s *site) volumeOf(p interface{ Name() string }) string { return s.path(p.Name() + "-volume") }

func (s *site) process(name string, host int) fleet.Process {
	return fleet.Process{Host: s.fleet.Host(host), Data: s.volume(name), Env: brisk, KillOnClose: true}
}

// makeKeepers gives the keepers a hook that may veto, and never does.
func (s *site) makeKeepers() {
	s.must(os.WriteFile(s.path("hooks.yaml"), fmt.Appendf(nil,
		"hooks:\n  - name: gate\n    on: [switch/before]\n    program: [%s]\n    veto: true\n", s.path("gate")), 0o600))
	s.linkHook()
	var configs []fleet.KeeperConfig
	for i := range 3 {
		configs = append(configs, fleet.KeeperConfig{
			Process: s.process(fmt.Sprint("k", i+1), keeperHost+i), Args: []string{"--hooks", s.path("hooks.yaml"), "--disk-reserve", "1MiB"},
		})
	}
	var err error
	s.keepers, err = s.fleet.NewKeepers(s.Context(), configs...)
	s.must(err)
}

func (s *site) linkHook() {
	program, err := testkit.LookProgram("true")
	s.must(err)
	s.must(os.Symlink(program, s.path("gate")))
}

func (s *site) newProxy(name string, host int, args ...string) *fleet.Proxy {
	p, err := s.fleet.NewProxy(s.Context(), fleet.ProxyConfig{
		Name: name, Process: s.process(name, host), Cluster: cluster, Args: args,
	})
	s.must(err)
	return p
}

func (s *site) secret(name, text string) (reference string) {
	reference, err := s.fleet.Secret(name, text)
	s.must(err)
	return reference
}

// fileOf returns the path in a secret's reference.
func fileOf(reference string) string {
	return strings.TrimSuffix(strings.TrimPrefix(reference, "${file:"), "}")
}

// push publishes the servers and the settings.
func (s *site) push() {
	s.Helper()
	c := fleet.Configuration{Cluster: cluster, Group: group, User: "app", PasswordRef: "${file:" + s.path("app-password") + "}"}
	c.Features = s.features
	if len(s.proxies) == 0 {
		s.must(os.WriteFile(fileOf(c.PasswordRef), []byte(password), 0o600))
	}
	for _, r := range s.servers {
		c.Servers = append(c.Servers, r.Maria)
	}
	for key, value := range s.settings {
		c.Switch = append(c.Switch, key+": "+value)
	}
	text := c.YAML()
	if s.observer != nil {
		text = strings.Replace(text, "users:", "    observers: "+addresses(s.observer)+"\nusers:", 1)
	}
	s.must(os.WriteFile(s.path("shop.yaml"), []byte(text), 0o600))
	s.ctl("config", "push", s.path("shop.yaml"))
}

// set pushes one key of the switch section. It returns the function that takes the key out again.
func (s *site) set(key, value string) (unset func()) {
	s.Helper()
	s.settings[key] = value
	s.push()
	return func() {
		delete(s.settings, key)
		s.push()
	}
}

func (s *site) startLoad() {
	var pools []*sql.DB
	for _, p := range s.proxies {
		cfg := mysql.NewConfig()
		cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName, cfg.Logger = "app", password, "tcp", p.MySQL(), database, &mysql.NopLogger{}
		connector, err := mysql.NewConnector(cfg)
		s.must(err)
		pool := sql.OpenDB(connector)
		s.Cleanup(func() { s.must(pool.Close()) })
		pools = append(pools, pool)
	}
	s.must(load.Prepare(s.Context(), pools[0]))
	for _, r := range s.servers[1:] { // an entry may read or lock the table on a replica
		s.must(r.WaitCaughtUp(s.Context(), s.servers[0].Maria))
	}
	for i, p := range s.proxies {
		s.must(s.features.AwaitUse(s.Context(), p, pools[i], load.Table))
	}
	s.load = load.Start(s.Context(), load.Config{
		DBs: pools, Readers: s.features.Any(), Connections: 2, Every: 4 * time.Second / time.Duration(writesPerSecond), Timeout: 5 * time.Second,
	})
	s.Cleanup(s.load.Stop)
	s.writes(1)
}

// wrote waits for n more acknowledged writes.
func (s *site) wrote(n int) error {
	before, _ := s.load.Acknowledged()
	return s.poll(10*time.Millisecond, func() error {
		if now, _ := s.load.Acknowledged(); now >= before+n {
			return nil
		}
		if failures := s.load.Failures(s.load.Span()); len(failures) > 0 {
			return fmt.Errorf("the client cannot write: %w", failures[len(failures)-1].Err)
		}
		return errors.New("the writes of the client wait")
	})
}

func (s *site) writes(n int) {
	s.Helper()
	s.must(s.wrote(n))
}

// cut drops the packets from some hosts to one host. The other direction stays open.
func (s *site) cut(to int, from ...int) (heal func()) {
	var pairs []fault.Pair
	for _, host := range from {
		pairs = append(pairs, fault.Pair{From: host, To: to})
	}
	return s.disturb(fault.Rule{Cut: true}, pairs...)
}

// isolate cuts a host off from all others.
func (s *site) isolate(host int) {
	var pairs []fault.Pair
	for other := range spareHost + 1 {
		if other != host {
			pairs = append(pairs, fault.Pair{From: host, To: other}, fault.Pair{From: other, To: host})
		}
	}
	s.disturb(fault.Rule{Cut: true}, pairs...)
}

func (s *site) disturb(rule fault.Rule, pairs ...fault.Pair) (heal func()) {
	for _, pair := range pairs {
		s.rules[pair] = rule
	}
	s.must(s.fleet.Net().Set(s.rules))
	return func() {
		for _, pair := range pairs {
			delete(s.rules, pair)
		}
		s.must(s.fleet.Net().Set(s.rules))
	}
}

func (s *site) ctl(args ...string) {
	s.Helper()
	_, err := s.fleet.Ctl(s.Context(), args...)
	s.must(err)
}

// say adds a line to the run's story, which a failure prints.
func (s *site) say(format string, args ...any) {
	s.Helper()
	s.Logf("%5.1fs %s", time.Since(s.begun).Seconds(), fmt.Sprintf(format, args...))
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) poll(interval time.Duration, cond func() error) error {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	return testkit.Poll(ctx, interval, func(context.Context) error { return cond() })
}

func (s *site) await(cond func() error) {
	s.Helper()
	s.must(s.poll(50*time.Millisecond, cond))
}

func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
