package stage

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/markers"
)

// Names on the stage.
const (
	Cluster  = "demo"
	Group    = "orders"
	Database = "zero_demo"
	AppUser  = "app"
)

// settle is the timeout for the stage to become healthy.
const settle = 60 * time.Second

// Config describes a stage. The defaults are 3 keepers, 2 proxies and 3 servers, configured as `zeroctl setup` does it.
type Config struct {
	Keepers, Proxies, Servers int
	// Say receives progress messages. It may be nil.
	Say func(format string, args ...any)
	// Switch are further lines of the configuration's switch section.
	Switch []string
	// Features turn the pool and the read split on.
	Features fleet.Features
	// Replay gives the application the key replay, and its table of markers.
	Replay bool
	// Edition replaces the shipped edition.
	Edition fleet.Edition
	// NoClones leaves the agents without commands that start and stop their servers.
	NoClones bool
	// Lease replaces the shipped lease.
	Lease fleet.Lease
	// Drain is drain_timeout; 0: the default.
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
	secret string // the applications' and the probe's password

	Agent, Replication fleet.Account
}

// Set starts everything and returns when all is up, with the first server writable.
// A fleet with hosts needs one for each keeper, proxy and server, in that order.
func Set(ctx context.Context, f *fleet.Fleet, cfg Config) (*Stage, error) {
	cfg.Keepers, cfg.Proxies, cfg.Servers = cmp.Or(cfg.Keepers, 3), cmp.Or(cfg.Proxies, 2), cmp.Or(cfg.Servers, 3)
	if cfg.Say == nil {
		cfg.Say = func(string, ...any) {}
	}
	s := &Stage{Fleet: f, Features: cfg.Features, secret: "demo-password"}
	s.Agent, s.Replication = f.Accounts(s.secret)
	if err := s.make(ctx, cfg); err != nil {
		return nil, err
	}
	if cfg.BeforeStart != nil {
		cfg.BeforeStart(s)
	}
	cfg.Say("starting %d %s servers and %d keepers", cfg.Servers, s.Servers[0].Pick("MariaDB", "MySQL"), cfg.Keepers)
	elected := make(chan error, 1)
	go func() { elected <- fleet.StartAll(ctx, s.Keepers...) }()
	if err := errors.Join(f.StartGroup(ctx, s.Servers, s.secret), <-elected); err != nil {
		return nil, err
	}
	cfg.Say("db1 is the primary; the others replicate from it, semi-synchronously")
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
	// An agent with a new directory may have forgotten a promise, so the first switch would hold writes until that expires (R16).
	select {
	case <-time.After(time.Until(begun.Add(lease.For(cmp.Or(cfg.Lease.Length, lease.Default)).Promise))):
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
		keepers[i] = fleet.KeeperConfig{Process: fleet.Process{Host: f.Host(i)}, Lease: cfg.Lease, Args: cfg.KeeperArgs}
	}
	if s.Keepers, err = f.NewKeepers(ctx, keepers...); err != nil {
		return err
	}
	for i, server := range s.Servers {
		_, name := cfg.names(i)
		agent, err := f.NewAgent(ctx, fleet.AgentConfig{
			Name: name, Maria: server, Account: s.Agent, Replication: s.Replication, ServerConf: true, Process: fleet.Process{Wrapper: cfg.AgentWrapper},
			NoService: cfg.NoClones, Args: cfg.AgentArgs,
		})
		if err != nil {
			return err
		}
		s.Agents = append(s.Agents, agent)
	}
	for i := range cfg.Proxies {
		proxy, err := f.NewProxy(ctx, fleet.ProxyConfig{
			Name: fmt.Sprint("p", i+1), Process: fleet.Process{Host: f.Host(cfg.Keepers + i)}, Cluster: Cluster, Args: cfg.ProxyArgs,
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
		Cluster: Cluster, Group: Group, Servers: s.Servers, User: AppUser, PasswordRef: "${file:" + password + "}",
		MaxConnections: cfg.AppConnections, Features: cfg.Features, Replay: cfg.Replay, Edition: cfg.Edition,
		Switch: []string{"frequency: 1s"}, // one switch follows another
	}
	if cfg.Drain > 0 {
		c.Switch = append(c.Switch, fmt.Sprint("drain_timeout: ", cfg.Drain))
	}
	c.Switch = append(c.Switch, cfg.Switch...)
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

// StartServer starts server i with those options.
func (s *Stage) StartServer(ctx context.Context, i int) error { return s.Agents[i].StartServer(ctx) }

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

// Password is that of the application's account, and of the proxies'.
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
