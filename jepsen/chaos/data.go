package chaos

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/lease"
)

// Names of the data plane.
const (
	dataCluster  = "chaos"
	dataGroup    = "orders"
	dataDatabase = "zero_chaos"
	dataUser     = "app"
	dataSecret   = "chaos-password"

	dataSettle = 60 * time.Second // from the first start to a healthy fleet
)

// dataPlan describes a scenario's data plane. Each proxy, and each database with its agent, has its own network namespace. Clients run in
// the driver.
type dataPlan struct {
	Proxies, Databases int
	// Flavor is that of the databases. Empty: the run's.
	Flavor string
	// Switch are further lines of the configuration's switch section, such as "policy: available".
	Switch []string
	// Legacy is that of fleet.Options.
	Legacy string
	// RestartAtOnce restarts a dead database without asking its agent, as plain systemd does.
	RestartAtOnce bool
	// MayLose is for policy "available". It skips the checks of acknowledged writes once a switch records a possible loss.
	MayLose bool
	// Bin is the subdirectory of BinDir that holds the programs. It may be empty.
	Bin string
	// Unguarded: nothing fences a server whose agent is dead.
	Unguarded bool
	// Released names the release of the proxies and agents. Empty: today's programs.
	Released string
	// Env returns extra environment variables by process name (k1, p1, db1, agent1). It may be nil.
	Env func(r *Run, name string) []string
}

// ProxyHost is a host with a zeroproxy.
type ProxyHost struct {
	*fleet.Proxy
	Place int
}

// DBHost is a host with a database server and its agent.
type DBHost struct {
	*fleet.Maria
	Agent *fleet.Agent
	Place int

	errant      bool // forced to write alone, so excluded from comparisons
	unrecovered bool // its crash recovery has failed
	host        *supervisor
}

// Data is a run's data plane: proxies, databases and agents.
type Data struct {
	run       *Run
	fleet     *fleet.Fleet
	plan      *dataPlan
	Proxies   []*ProxyHost
	Hosts     []*DBHost // host i is index i of the host group
	secret    string    // reference to the password of the application and the proxies
	disorder  bool      // the fleet did not recover from a fault, so no more are injected
	rebuilt   int       // servers that needed a rebuild
	published atomic.Int64
	still     atomic.Int32 // above 0: planned switches are suspended
}

// places counts the run's network nodes: keepers first, then proxies, then databases.
func (r *Run) places() int {
	n := r.Nodes + r.Scenario.Spare
	if p := r.Scenario.Data; p != nil {
		n += p.Proxies + p.Databases
	}
	return n
}

// binDir is where the programs of the run's processes are.
func (r *Run) binDir() string {
	if p := r.Scenario.Data; p != nil {
		return filepath.Join(r.BinDir, p.Bin)
	}
	return r.BinDir
}

// newData makes the hosts without starting anything on them.
func (r *Run) newData(ctx context.Context, f *fleet.Fleet) (*Data, error) {
	d := &Data{run: r, fleet: f, plan: r.Scenario.Data}
	var err error
	if d.secret, err = f.Secret("data-plane", dataSecret); err != nil {
		return nil, err
	}
	place := r.Nodes + r.Scenario.Spare
	for i := range d.plan.Proxies {
		p, err := d.newProxy(ctx, fmt.Sprintf("p%d", i+1), place)
		if err != nil {
			return nil, err
		}
		d.Proxies, place = append(d.Proxies, p), place+1
	}
	for i := range d.plan.Databases {
		h, err := d.newHost(ctx, i, place)
		if err != nil {
			return nil, err
		}
		d.Hosts, place = append(d.Hosts, h), place+1
	}
	return d, nil
}

func (d *Data) newProxy(ctx context.Context, name string, place int) (*ProxyHost, error) {
	proxy, err := d.fleet.NewProxy(ctx, fleet.ProxyConfig{
		Name: name, Process: d.process("zeroproxy", name, place), Cluster: dataCluster, Args: []string{"--shutdown-timeout", "10s", "--drain-timeout", "2s"},
	})
	return &ProxyHost{Proxy: proxy, Place: place}, err
}

func (d *Data) newHost(ctx context.Context, i, place int) (_ *DBHost, err error) {
	h := &DBHost{Place: place}
	h.host = &supervisor{run: d.run, host: h}
	h.Maria, err = d.fleet.NewMaria(ctx, fleet.MariaConfig{Name: fmt.Sprint("db", i+1), Host: fleet.HostOn(d.run.Quorum.net, place)})
	if err != nil {
		return nil, err
	}
	cfg := fleet.AgentConfig{Name: fmt.Sprint("agent", i+1), Maria: h.Maria, ServerConf: true, NoService: true}
	cfg.Process = d.process("zeroagent", cfg.Name, place)
	cfg.Account, cfg.Replication = d.fleet.Accounts(dataSecret)
	if d.plan.Unguarded {
		cfg.Args = append(cfg.Args, "--guard=false")
	}
	if d.clones() { // the supervisor starts a server that has ended, so the command has nothing to do
		cfg.Args = append(cfg.Args, "--clone-start-command", "true")
	}
	h.Agent, err = d.fleet.NewAgent(ctx, cfg)
	return h, err
}

// process describes one of zero's programs on the host of a place.
func (d *Data) process(program, name string, place int) fleet.Process {
	dir := d.run.binDir()
	if d.plan.Released != "" {
		dir = release.Dir(d.run.BinDir, d.plan.Released)
	}
	p := fleet.Process{Host: fleet.HostOn(d.run.Quorum.net, place), Path: filepath.Join(dir, program), KillOnClose: true}
	if d.plan.Env != nil {
		p.Env = d.plan.Env(d.run, name)
	}
	return p
}

// start starts the data plane and waits until it is healthy, with the first database writable. The keepers must be running.
func (d *Data) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, dataSettle)
	defer cancel()
	if err := d.startServers(ctx); err != nil {
		return fmt.Errorf("start the databases: %w", err)
	}
	if err := each(len(d.Hosts), func(i int) error { return d.Hosts[i].Agent.Start(ctx) }); err != nil {
		return err
	}
	begun := time.Now()
	if err := d.publish(ctx); err != nil {
		return err
	}
	if err := fleet.StartAll(ctx, d.Proxies...); err != nil {
		return err
	}
	if err := d.ready(ctx); err != nil {
		return err
	}
	// An agent with a new directory may have forgotten a promise, and refuses to prepare until that would expire (R16).
	wait(ctx, lease.For(lease.Default).Promise-time.Since(begun))
	return ctx.Err()
}

// startServers makes the first database the primary of the others, with all accounts.
func (d *Data) startServers(ctx context.Context) error {
	if err := d.fleet.StartGroup(ctx, d.servers(), dataSecret); err != nil {
		return err
	}
	for _, h := range d.Hosts {
		h.ExpectEnd() // its agent may kill it; the host starts it again
	}
	return d.Hosts[0].Exec(ctx,
		"CREATE DATABASE "+dataDatabase,
		fmt.Sprintf("CREATE TABLE %s (n BIGINT AUTO_INCREMENT PRIMARY KEY, id BIGINT NOT NULL, part INT NOT NULL, KEY (id)) ENGINE=InnoDB", dataTable),
		fmt.Sprintf("CREATE USER '%s'@'%%' IDENTIFIED BY '%s'", dataUser, dataSecret),
		fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s.* TO '%s'@'%%'", dataDatabase, dataUser))
}

// clones reports whether servers are rebuilt without a person. A MySQL that crashed as the primary may need that in any fleet.
func (d *Data) clones() bool { return d.fleet.Shipped() || d.onMySQL() }

func (d *Data) onMySQL() bool { return d.fleet.Flavor() == testkit.FlavorMySQL }

// recovery extends a timeout by the time of a clone, if a crash may make one necessary.
func (d *Data) recovery(timeout time.Duration) time.Duration {
	if d.onMySQL() {
		return timeout + rebuildTime
	}
	return timeout
}

func (d *Data) servers() (servers []*fleet.Maria) {
	for _, h := range d.Hosts {
		servers = append(servers, h.Maria)
	}
	return servers
}

// publish pushes a new version of the configuration with zeroctl.
func (d *Data) publish(ctx context.Context) error {
	lines := d.plan.Switch
	if !d.fleet.Shipped() && d.clones() {
		lines = append([]string{"auto_clone: true"}, lines...)
	}
	return d.fleet.Push(ctx, fleet.Configuration{
		Cluster: dataCluster, Group: dataGroup, Servers: d.servers(), User: dataUser, PasswordRef: d.secret, Features: d.run.features,
		Switch: append([]string{
			"frequency: 1s", "auto_ack_after: 0", "drain_timeout: 1s", // one switch follows another
			fmt.Sprintf("hold_timeout: %dms", 15000+d.published.Add(1)),
		}, lines...),
	})
}

// zeroctl runs zeroctl from where the clients are, and fails unless it exits 0.
func (d *Data) zeroctl(ctx context.Context, args ...string) error {
	_, err := d.fleet.Ctl(ctx, args...)
	return err
}

// status returns nil if `zeroctl status` exits with 0.
func (d *Data) status(ctx context.Context) error { return d.zeroctl(ctx, "status") }

// healthy waits until `zeroctl status` is content.
func (d *Data) healthy(ctx context.Context) error {
	return d.fleet.WaitHealthy(ctx)
}

// ready waits until a dry-run switch to each replica passes. Replicas need a moment after the start until they acknowledge.
func (d *Data) ready(ctx context.Context) error {
	if err := d.healthy(ctx); err != nil {
		return err
	}
	for to := 1; to < len(d.Hosts); to++ {
		if err := d.fleet.AwaitSettled(ctx, dataGroup, to); err != nil {
			return err
		}
	}
	return nil
}

func (d *Data) processes() []*fleet.Proc {
	var all []*fleet.Proc
	for _, p := range d.Proxies {
		all = append(all, p.Proc)
	}
	for _, h := range d.Hosts {
		all = append(all, h.Agent.Proc, h.Maria.Proc)
	}
	return all
}

// revive resumes and starts everything that does not run.
func (d *Data) revive() error {
	var errs []error
	for _, p := range d.Proxies {
		errs = append(errs, up(p.Proc))
	}
	for _, h := range d.Hosts {
		errs = append(errs, h.Raise())
	}
	return errors.Join(errs...)
}

// errNoPlaces refuses a data plane in tier C, whose relays connect only keepers.
func errNoPlaces(t fault.Tier) error {
	return fmt.Errorf("tier %s has no network namespaces for proxies and databases: %w", t, fault.ErrUnsupported)
}

// each calls f for 0 to n-1 concurrently and joins the errors.
func each(n int, f func(i int) error) error {
	errs := make(chan error, n)
	for i := range n {
		go func() { errs <- f(i) }()
	}
	var all []error
	for range n {
		all = append(all, <-errs)
	}
	return errors.Join(all...)
}
