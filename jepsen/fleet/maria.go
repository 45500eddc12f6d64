package fleet

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// mariaStopTimeout leaves time to flush. A primary that waits for a semi-sync acknowledgement outlasts any timeout.
	mariaStopTimeout = 15 * time.Second
)

// MariaConfig describes a database server.
type MariaConfig struct {
	// Name names the process in the fleet.
	Name string
	// Programs install and run the server. The zero value stands for the fleet's.
	Programs testkit.Programs
	// ServerID is @@server_id. Zero: the fleet gives 1, 2, 3, ….
	ServerID uint32
	// Host is where the server runs and listens. Its Unix socket is reachable from everywhere.
	Host Host
	// Args are extra options of the server, which override the fleet's.
	Args []string
}

// Maria is a database server of the fleet, MariaDB or MySQL. Root logs in over the socket without a password.
//
// The server starts as zero requires: read-only, with replication stopped and replica semi-sync on. Fleet.Replicate or an agent makes it a
// primary.
type Maria struct {
	*Proc
	*testkit.Instance
	host      Host
	authority *testkit.Certificate // nil in a legacy fleet
}

// Host is where the server runs.
func (m *Maria) Host() Host { return m.host }

// StartMaria makes a data directory and starts a server on it. It returns when the server answers a query.
func (f *Fleet) StartMaria(ctx context.Context, cfg MariaConfig) (*Maria, error) {
	m, err := f.newMaria(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", cfg.Name, err)
	}
	return m, m.Start(ctx)
}

// NewMaria makes a data directory for a server that is started later.
func (f *Fleet) NewMaria(ctx context.Context, cfg MariaConfig) (*Maria, error) {
	m, err := f.newMaria(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("make %s: %w", cfg.Name, err)
	}
	return m, nil
}

// StartMarias starts n servers on loopback, named prefix1, prefix2, … at the same time.
func (f *Fleet) StartMarias(ctx context.Context, prefix string, n int, args ...string) ([]*Maria, error) {
	servers := make([]*Maria, n)
	for i := range servers { // one after the other: server ids and names follow the index
		m, err := f.newMaria(ctx, MariaConfig{Name: prefix + strconv.Itoa(i+1), Args: args})
		if err != nil {
			return nil, fmt.Errorf("start %s%d: %w", prefix, i+1, err)
		}
		servers[i] = m
	}
	return servers, StartAll(ctx, servers...)
}

func (f *Fleet) newMaria(ctx context.Context, cfg MariaConfig) (*Maria, error) {
	if cfg.ServerID == 0 {
		cfg.ServerID = f.nextServerID()
	}
	dir, err := f.subdir(cfg.Name)
	if err != nil {
		return nil, err
	}
	server := testkit.ServerConfig{
		Name: cfg.Name, Programs: cfg.Programs, ID: cfg.ServerID, Host: cfg.Host.IP(), Settings: f.opts.ServerSettings, Repairs: true,
		Args: append([]string{"--max-connections=500", "--innodb-buffer-pool-size=64M", "--character-set-server=utf8mb4"}, cfg.Args...),
	}
	if cfg.Programs.Server == nil {
		server.Programs = f.opts.Server
	}
	if cfg.Host.ip != "" {
		server.Port = ServerPort
	}
	instance, err := testkit.NewInstance(ctx, dir, server)
	if err != nil {
		return nil, err
	}
	f.onClose(instance.Close)
	command := instance.Command()
	proc, err := f.newProcIn(dir, ProcConfig{
		Name: cfg.Name, Path: command[0], Args: command[1:], NetNS: cfg.Host.netNS,
		StopTimeout: mariaStopTimeout, KillOnClose: true, Ready: instance.Ping,
	})
	if err != nil {
		return nil, err
	}
	m := &Maria{Proc: proc, Instance: instance, host: cfg.Host}
	if !f.Shipped() {
		return m, nil
	}
	return m, m.prepareAsSetup(f.authority)
}

// chooseServer fills in the flavour, its programs, and the settings that "zeroagent init" prints for it.
func (o *Options) chooseServer() (err error) {
	if o.Server.Server != nil {
		o.Flavor = cmp.Or(o.Flavor, o.Server.Flavor, testkit.FlavorMariaDB)
	} else {
		o.Flavor = cmp.Or(o.Flavor, testkit.DefaultFlavor())
		o.Server, err = testkit.ProgramsOf(o.Flavor)
	}
	if o.ServerSettings == nil {
		o.ServerSettings = func(id uint32, host string, port uint16) (string, error) {
			return mysql.Settings(mysql.InitParams{
				Flavor: mysql.Flavor(o.Flavor), SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port,
			})
		}
	}
	return err
}

// Flavor is that of the fleet's servers.
func (f *Fleet) Flavor() string { return f.opts.Flavor }

// Wipe gives a stopped server a fresh data directory.
func (m *Maria) Wipe(ctx context.Context) error {
	if m.Running() {
		return fmt.Errorf("wipe %s: %w", m.Name(), ErrRunning)
	}
	if err := m.Reinstall(ctx); err != nil {
		return fmt.Errorf("wipe %s: %w", m.Name(), err)
	}
	return nil
}

func (f *Fleet) nextServerID() uint32 {
	if f.opts.Beside != nil {
		return f.opts.Beside.nextServerID()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lastServer++
	return f.lastServer
}
