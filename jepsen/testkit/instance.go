package testkit

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// Loopback is the address of everything that has no host of its own.
const Loopback = "127.0.0.1"

// maxSocketPath is the longest path of a Unix socket on Linux: 108 bytes with the zero byte at the end.
const maxSocketPath = 107

// ServerConfig describes a database server. The zero value gives a MariaDB on loopback, without a binary log.
type ServerConfig struct {
	// Name names the server in errors. Empty: "server" and its ID.
	Name string
	// Programs install and run the server.
	Programs Programs
	// ID is @@server_id. Zero: 1.
	ID uint32
	// Host is the listen address. Empty: Loopback.
	Host string
	// Port is the TCP port. Zero: the server claims one, and keeps it through restarts.
	Port int
	// Settings returns the text of my.cnf. Nil: an empty file.
	Settings func(id uint32, host string, port uint16) (string, error)
	// Args are further options, which override all others.
	Args []string
	// Repairs lets root's sessions write on a MariaDB replica that has an agent. It costs a statement at each login.
	Repairs bool
}

// Instance is a database server without its process: files, command line and root's connections.
// Server adds a process for one package's tests. Package fleet adds its own.
type Instance struct {
	cfg   ServerConfig
	dir   string
	ports *Ports
	db    *sql.DB
}

// NewInstance writes a fresh data directory and my.cnf into dir, which exists. The caller must Close the instance.
func NewInstance(ctx context.Context, dir string, cfg ServerConfig) (*Instance, error) {
	cfg.Programs, cfg.ID, cfg.Host = cfg.Programs.orMariaDB(), cmp.Or(cfg.ID, 1), cmp.Or(cfg.Host, Loopback)
	cfg.Name = cmp.Or(cfg.Name, fmt.Sprint("server ", cfg.ID))
	m := &Instance{cfg: cfg, dir: dir, ports: NewPorts()}
	if err := m.create(ctx); err != nil {
		return nil, errors.Join(err, m.ports.Close())
	}
	return m, nil
}

func (m *Instance) create(ctx context.Context) (err error) {
	if len(m.Socket()) > maxSocketPath {
		return fmt.Errorf("the socket path %s has more than %d bytes: set TMPDIR to a shorter one", m.Socket(), maxSocketPath)
	}
	if m.cfg.Port == 0 {
		ports, err := m.ports.Take(1)
		if err != nil {
			return err
		}
		m.cfg.Port = ports[0]
	}
	var settings string
	if m.cfg.Settings != nil {
		if settings, err = m.cfg.Settings(m.cfg.ID, m.cfg.Host, uint16(m.cfg.Port)); err != nil {
			return err
		}
	}
	if err := errors.Join(os.Mkdir(m.tmp(), 0o700), os.WriteFile(m.SettingsFile(), []byte(settings), 0o600), m.Reinstall(ctx)); err != nil {
		return err
	}
	m.db, err = openSocket(m.Socket(), m.cfg.Repairs && m.Flavor() == FlavorMariaDB)
	return err
}

// Reinstall replaces the data directory of a stopped server with a fresh one. The binary log and the GTID state are empty.
func (m *Instance) Reinstall(ctx context.Context) error {
	fresh, err := m.cfg.Programs.image(ctx, m.dir)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(m.DataDir()); err != nil {
		return err
	}
	return fresh.write(m.DataDir())
}

// Close gives up root's connections and the port.
func (m *Instance) Close() error {
	_ = m.db.Close() // the only possible error is that the server is dead
	return m.ports.Close()
}

// Command is the server's command line. A server on loopback resolves names, as most servers do. A network namespace has no
// resolver, so each login would stall there.
func (m *Instance) Command() []string {
	own := []string{
		"--defaults-file=" + m.SettingsFile(), // must come first
		"--datadir=" + m.DataDir(), "--socket=" + m.Socket(), "--pid-file=" + filepath.Join(m.dir, "mysqld.pid"), "--tmpdir=" + m.tmp(),
		"--port=" + strconv.Itoa(m.cfg.Port), "--bind-address=" + m.cfg.Host, fmt.Sprint("--server-id=", m.cfg.ID), "--relay-log=relay",
	}
	if m.cfg.Host != Loopback {
		own = append(own, "--skip-name-resolve")
	}
	return slices.Concat(m.cfg.Programs.Server, own, m.cfg.Programs.Options, m.cfg.Args)
}

// tmp is private, because a starting server removes all temporary tables in its tmpdir.
func (m *Instance) tmp() string { return filepath.Join(m.dir, "tmp") }

// Addr is host:port of the server.
func (m *Instance) Addr() string { return net.JoinHostPort(m.cfg.Host, strconv.Itoa(m.cfg.Port)) }

// Port is the server's TCP port.
func (m *Instance) Port() int { return m.cfg.Port }

// ServerID is @@server_id.
func (m *Instance) ServerID() uint32 { return m.cfg.ID }

// Socket is the path of the server's Unix socket.
func (m *Instance) Socket() string { return filepath.Join(m.dir, "mysqld.sock") }

// DataDir is the server's data directory.
func (m *Instance) DataDir() string { return filepath.Join(m.dir, "data") }

// SettingsFile is the path of the server's my.cnf.
func (m *Instance) SettingsFile() string { return filepath.Join(m.dir, "my.cnf") }

// DB is a pool of root's connections over the socket. On MariaDB, root writes on a read-only server as well.
func (m *Instance) DB() *sql.DB { return m.db }

// Ping returns nil when the server answers a query.
func (m *Instance) Ping(ctx context.Context) error {
	_, err := m.Value(ctx, "SELECT 1")
	return err
}
