package stage

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/markers"
)

// Names on the stage.
const (
	Cluster  = "demo"
	Group    = "orders"
	Database = "zero_demo"
	AppUser  = "app"
)

// Lease is twice the default. A machine that runs everything sometimes elects slowly, and an expired lease would cause an outage.
const Lease = 4 * time.Second

// memories is how long an agent with a new directory assumes that it forgot a promise. Meanwhile the agent refuses to promise or to
// prepare for promotion.
const memories = Lease + Lease/10

// settle is the timeout for the stage to become healthy.
const settle = 60 * time.Second

// Config describes a stage. The defaults are 3 keepers, 2 proxies and 3 servers.
type Config struct {
	Keepers, Proxies, Servers int
	// Say receives progress messages. It may be nil.
	Say func(format string, args ...any)
	// Edition is the configuration's edition; 0: none. Its defaults need Clones.
	Edition int
	// Switch are further lines of the configuration's switch section.
	Switch []string
	// Features turn the pool and the read split on.
	Features fleet.Features
	// Replay gives the application the key replay, and its table of markers.
	Replay bool
	// Failsafe turns failsafe on: agents listen, proxies may borrow leases.
	Failsafe bool
	// Clones sets the agents up for clones. The caller runs [Stage.Supervise].
	Clones bool
	// Lease is --lease of the keepers; 0: that of the stage.
	Lease time.Duration
	// Drain is drain_timeout; 0: 2 s.
	Drain time.Duration
	// KeeperArgs are further flags of every keeper.
	KeeperArgs []string
	// ProxyArgs are further flags of every proxy.
	ProxyArgs []string
	// AgentArgs are further flags of every agent.
	AgentArgs []string
	// AgentWrapper is a command that runs every agent.
	AgentWrapper []string
	// BeforeStart runs when the processes have their directories, and none has started. It may be nil.
	BeforeStart func(*Stage)
	// Application replaces the creation of the application's database and account, before the agents start. It may be nil.
	Application func(*Stage, context.Context) error
	// ServerArgs are further options of every database server.
	ServerArgs []string
	// AppConnections is max_connections of the application's account; 0: the configuration's default.
	AppConnections int
	// ManageEvents lets the agents manage the event scheduler.
	ManageEvents bool
	// StrictAccounts gives the servers the accounts that zeroctl setup makes.
	StrictAccounts bool
	// HostNames calls the agents db1, db2 and so on, as hosts of those names would. zeroctl shows a server under its agent's name.
	HostNames bool
}

// names returns the names of server i and of its agent.
func (c Config) names(i int) (server, agent string) {
	if c.HostNames {
		return fmt.Sprintf("db%d-server", i+1), fmt.Sprint("db", i+1)
	}
	return fmt.Sprint("db", i+1), fmt.Sprint("agent", i+1)
}

// accountArgs are for the agents and for their accounts.
func (c Config) accountArgs() (args []string) {
	if c.ManageEvents {
		args = append(args, "--manage-events")
	}
	if c.StrictAccounts {
		args = append(args, "--strict-accounts")
	}
	return args
}

// Stage is a running installation.
type Stage struct {
	Fleet    *fleet.Fleet
	Keepers  []*fleet.Keeper
	Proxies  []*fleet.Proxy
	Servers  []*fleet.Maria // server i is index i of the host group
	Agents   []*fleet.Agent
	Config   string         // the YAML that was pushed
	Features fleet.Features // those that the stage began with

	pushed fleet.Configuration
	secret string // the applications' and the probe's password, and without StrictAccounts that of every account

	agent       fleet.Account
	Replication fleet.Account
}

// Set starts everything and returns when all is up, with the first server writable.
// A fleet with hosts needs one for each keeper, proxy and server, in that order.
func Set(ctx context.Context, f *fleet.Fleet, cfg Config) (*Stage, error) {
	cfg.Keepers, cfg.Proxies, cfg.Servers = cmp.Or(cfg.Keepers, 3), cmp.Or(cfg.Proxies, 2), cmp.Or(cfg.Servers, 3)
	if cfg.Say == nil {
		cfg.Say = func(string, ...any) {}
	}
	s := &Stage{Fleet: f, Features: cfg.Features, secret: "demo-password"}
	s.agent, s.Replication = fleet.Accounts(s.secret)
	if cfg.StrictAccounts {
		s.agent.Password, s.Replication.Password = rand.Text(), rand.Text()
	}
	if err := s.make(ctx, cfg); err != nil {
		return nil, err
	}
	if cfg.BeforeStart != nil {
		cfg.BeforeStart(s)
	}
	cfg.Say("starting %d %s servers and %d keepers", cfg.Servers, s.Servers[0].Pick("MariaDB", "MySQL"), cfg.Keepers)
	initArgs := cfg.accountArgs()
	if cfg.StrictAccounts {
		probe, err := f.Secret("probe", s.secret)
		if err != nil {
			return nil, err
		}
		initArgs = append(initArgs, "--probe-password-ref", probe)
	}
	elected := make(chan error, 1)
	go func() { elected <- fleet.StartAll(ctx, s.Keepers...) }()
	if err := errors.Join(f.StartGroupWith(ctx, s.Servers, s.agent, s.Replication, initArgs...), <-elected); err != nil {
		return nil, err
	}
	cfg.Say("db1 is the primary; the others replicate from it, semi-synchronously")
	if cfg.Edition > 0 && !cfg.StrictAccounts { // its comparisons need the account, which zeroctl setup creates too
		for _, server := range s.Servers {
			if err := f.InitAccounts(ctx, server, s.agent, s.Replication, "--only-verify-account"); err != nil {
				return nil, err
			}
		}
	}
	if err := s.addLoginProcedures(ctx, cfg); err != nil {
		return nil, err
	}
	if cfg.Application == nil {
		cfg.Application = (*Stage).application
	}
	if err := cfg.Application(s, ctx); err != nil {
		return nil, fmt.Errorf("create the application's account and tables: %w", err)
	}
	if cfg.Replay {
		if err := s.Servers[0].Exec(ctx, markers.Statements(AppUser, "%")...); err != nil {
			return nil, fmt.Errorf("create the application's table of markers: %w", err)
		}
	}
	cfg.Say("starting an agent beside each server")
	if err := fleet.StartAll(ctx, s.Agents...); err != nil {
		return nil, err
	}
	begun := time.Now()
	cfg.Say("publishing the configuration")
	if err := s.publish(ctx, cfg); err != nil {
		return nil, err
	}
	cfg.Say("starting %d proxies", cfg.Proxies)
	if err := fleet.StartAll(ctx, s.Proxies...); err != nil {
		return nil, err
	}
	if err := s.Healthy(ctx); err != nil {
		return s, err
	}
	select { // otherwise the first switch would hold writes this long
	case <-time.After(time.Until(begun.Add(memories))):
		return s, nil
	case <-ctx.Done():
		return s, ctx.Err()
	}
}

// make registers the processes and starts none. The fleet stops them in reverse order.
func (s *Stage) make(ctx context.Context, cfg Config) (err error) {
	f := s.Fleet
	for i := range cfg.Servers {
		name, _ := cfg.names(i)
		server, err := f.NewMaria(ctx, fleet.MariaConfig{Name: name, Host: f.Host(cfg.Keepers + cfg.Proxies + i), Args: cfg.ServerArgs})
		if err != nil {
			return err
		}
		s.Servers = append(s.Servers, server)
	}
	keepers := make([]fleet.KeeperConfig, cfg.Keepers)
	for i := range keepers {
		keepers[i].Host, keepers[i].Args = f.Host(i), append([]string{"--lease", cmp.Or(cfg.Lease, Lease).String()}, cfg.KeeperArgs...)
	}
	if s.Keepers, err = f.NewKeepers(ctx, keepers...); err != nil {
		return err
	}
	listen, borrow, err := s.failsafe(cfg)
	if err != nil {
		return err
	}
	for i, server := range s.Servers {
		_, name := cfg.names(i)
		agent, err := f.NewAgent(ctx, fleet.AgentConfig{
			Name: name, Maria: server, Account: s.agent, Replication: s.Replication, ServerConf: true, Process: fleet.Process{Wrapper: cfg.AgentWrapper},
			Args: slices.Concat(listen[i], cfg.accountArgs(), s.cloneArgs(cfg, i), cfg.AgentArgs),
		})
		if err != nil {
			return err
		}
		s.Agents = append(s.Agents, agent)
	}
	for i := range cfg.Proxies {
		proxy, err := f.NewProxy(ctx, fleet.ProxyConfig{
			Name: fmt.Sprint("p", i+1), Process: fleet.Process{Host: f.Host(cfg.Keepers + i)}, Cluster: Cluster, Args: slices.Concat(borrow, cfg.ProxyArgs),
		})
		if err != nil {
			return err
		}
		s.Proxies = append(s.Proxies, proxy)
	}
	return nil
}

// application makes the application's database and account on the primary, from
// where they replicate. The account may not bypass read_only.
func (s *Stage) application(ctx context.Context) error {
	return s.Servers[0].Exec(ctx,
		"CREATE DATABASE "+Database,
		fmt.Sprintf("CREATE USER '%s'@'%%' IDENTIFIED BY '%s'", AppUser, s.secret),
		fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, INDEX, ALTER, EXECUTE, CREATE TEMPORARY TABLES, LOCK TABLES ON %s.* TO '%s'@'%%'", Database, AppUser),
	)
}

// publish pushes the configuration as an operator would.
func (s *Stage) publish(ctx context.Context, cfg Config) error {
	password := filepath.Join(s.Fleet.Dir(), "password")
	if err := os.WriteFile(password, []byte(s.secret), 0o600); err != nil {
		return err
	}
	c := fleet.Configuration{
		Cluster: Cluster, Group: Group, Servers: s.Servers, ProbeUser: "zero_probe", User: AppUser, PasswordRef: "${file:" + password + "}",
		MaxConnections: cfg.AppConnections, Features: cfg.Features, Replay: cfg.Replay, Edition: cfg.Edition,
		Switch: []string{
			"need_vote: true", "frequency: 1s", fmt.Sprint("drain_timeout: ", cmp.Or(cfg.Drain, 2*time.Second)),
			"binlog_wait_time: 5s", "fence_timeout: 2s", "hold_timeout: 15s",
		},
	}
	for _, line := range cfg.Switch {
		c.Switch = append(c.Switch, strings.TrimPrefix(line, "  "))
	}
	if cfg.Failsafe {
		c.Switch = append(c.Switch, "failsafe: true")
	}
	s.pushed = c
	return s.PushGroupKeys(ctx)
}

// PushGroupKeys pushes the configuration with these further lines of the host group, in the place of earlier ones.
func (s *Stage) PushGroupKeys(ctx context.Context, lines ...string) error {
	s.pushed.GroupKeys = lines
	s.Config = s.pushed.YAML()
	return s.Fleet.Push(ctx, s.pushed)
}

// Zeroctl runs zeroctl and fails unless it exits 0. What it prints goes to out, if that is not nil.
func (s *Stage) Zeroctl(ctx context.Context, out *string, args ...string) error {
	printed, err := s.Fleet.Ctl(ctx, args...)
	if out != nil {
		*out = printed
	}
	return err
}

// ServerOptions returns the options that the agent of server i wrote. Pass them to the server's Start.
func (s *Stage) ServerOptions(i int) ([]string, error) { return s.Agents[i].ServerOptions() }

// Healthy waits until `zeroctl status` exits with 0.
func (s *Stage) Healthy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	return s.Fleet.WaitHealthy(ctx)
}

// DSN is the application's data source name for a proxy. Callers hold single connections, so that the driver never retries.
func (s *Stage) DSN(proxy *fleet.Proxy) string {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = AppUser, s.secret, "tcp", proxy.MySQL(), Database
	cfg.Timeout = 5 * time.Second
	cfg.ReadTimeout, cfg.WriteTimeout = 30*time.Second, 30*time.Second
	return cfg.FormatDSN()
}

// Password is that of every account on the stage.
func (s *Stage) Password() string { return s.secret }

// Open opens the application's pool to a proxy.
func (s *Stage) Open(proxy *fleet.Proxy) (*sql.DB, error) {
	if proxy == nil {
		return nil, errors.New("no proxy")
	}
	return sql.Open("mysql", s.DSN(proxy))
}

// CaughtUp waits until every running server has caught up with the server at index primary.
func (s *Stage) CaughtUp(ctx context.Context, primary int) error {
	for i, server := range s.Servers {
		if i == primary || !server.Running() {
			continue
		}
		if err := server.WaitCaughtUp(ctx, s.Servers[primary]); err != nil {
			return err
		}
	}
	return nil
}
