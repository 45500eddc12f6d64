package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
	"github.com/zerokeeper/zero/agent/internal/database/mysql8"
	"github.com/zerokeeper/zero/transport/api"
)

// Server is the local database server, of either flavor. It is safe for concurrent use. Modifying operations run one at a
// time, except SetReadOnly, which waits for none.
type Server database.Server

// New checks cfg. It does no I/O.
func New(cfg Config) (*Server, error) {
	s, err := database.New(cfg)
	return (*Server)(s), err
}

func (s *Server) inner() *database.Server  { return (*database.Server)(s) }
func (s *Server) shared() *core.Server     { return s.inner().Shared() }
func (s *Server) mariadb() *mariadb.Server { return s.inner().MariaDB() }
func (s *Server) mysql8() *mysql8.Server   { return s.inner().MySQL() }

// flavor returns the operations for the server that last greeted. If none has, it first connects through the work lane.
func (s *Server) flavor(ctx context.Context) (database.Operations, error) {
	return s.inner().Greet(ctx, s.shared().Work)
}

// As returns the same server under another login. The caller closes the result.
func (s *Server) As(user string, password func() (string, error)) (*Server, error) {
	cfg := s.shared().Cfg
	cfg.User, cfg.Password, cfg.ReplicationUser, cfg.ReplicationPassword = user, password, "", nil
	return New(cfg)
}

// Flavor returns the flavor of the server that last greeted, or "" if none has. It does no I/O.
func (s *Server) Flavor() Flavor { return s.shared().Flavor() }

// ExpectFlavor names the flavor of the server's host group, or "" if that is not known yet. From the first call on, State
// fails with ErrUnsupported for a server of another flavor, and for MySQL with GTIDs off, named channels or Group
// Replication. No operation changes such a server. A MySQL server is neither fenced nor killed while the flavor is unknown.
// A writable server that State has not refused so far stays in use with GTIDs off or named channels, until it is read-only.
func (s *Server) ExpectFlavor(f Flavor) { s.shared().ExpectFlavor(f) }

// BinlogFiles does no I/O. Keep the result.
func (s *Server) BinlogFiles() *BinlogFiles { return s.shared().BinlogFiles() }

// UnblockHosts raises max_connect_errors, which admits blocked hosts at once. A slow server counts the logins that a
// proxy abandons, and then blocks the proxy's host (error 1129). A server with skip_name_resolve counts nothing and is
// left alone. raised reports that the limit was lower.
func (s *Server) UnblockHosts(ctx context.Context) (raised bool, err error) {
	if _, err := s.flavor(ctx); err != nil || s.shared().Unclaimed() != nil {
		return false, err
	}
	return s.shared().UnblockHosts(ctx)
}

// BeforeReset makes TakeBack call keep before it deletes the binary log. keep gets the files, and the state with which the
// new log begins. An error of keep prevents the reset.
func (s *Server) BeforeReset(keep func(ctx context.Context, paths []string, next GTIDState) error) {
	s.mariadb().BeforeReset(keep)
}

// Load reads the figures of the host and the server. After an error the available figures are still filled in.
func (s *Server) Load(ctx context.Context) (Load, error) { return s.shared().Load(ctx) }

// Backlog says what a replica's threads work on or wait for at this moment. It leaves ApplyMS at 0.
func (s *Server) Backlog(ctx context.Context) (api.Backlog, error) {
	return s.inner().Greeted().Backlog(ctx)
}

// Reach logs in to another server as replication would, and returns its server_id. It fails as replication would: on an
// unresolved name, a blocked host, a refused account or TLS.
func (s *Server) Reach(ctx context.Context, src Source) (serverID string, err error) {
	return s.shared().Reach(ctx, src)
}

// Login tests a new login with the agent's account. Open connections survive a password change, so they hide a wrong
// password until a restart.
func (s *Server) Login(ctx context.Context) error { return s.shared().Login(ctx) }

// Socket is the path of the server's unix socket. It is empty if the agent connects by TCP.
func (s *Server) Socket() string { return s.shared().Cfg.Socket }

// Attach finds the server's process and holds it until the process ends or another serves the socket. dataDir is the
// server's last known data directory, or empty. The kernel names the socket's listener, so Attach also finds a stopped
// server.
func (s *Server) Attach(ctx context.Context, dataDir string) (Process, error) {
	return s.shared().Attach(ctx, dataDir)
}

// Kill sends SIGKILL to the server and waits until the process is gone or ctx ends. It also works on a stopped or hung
// server, and can be repeated. It refuses an unsupported server.
func (s *Server) Kill(ctx context.Context, dataDir string) error {
	if err := s.shared().Unclaimed(); err != nil {
		return err
	}
	return s.shared().Kill(ctx, dataDir)
}

// Dead reports whether the server is confirmed dead: no process exists, and nothing listens on the socket.
func (s *Server) Dead(ctx context.Context, dataDir string) bool { return s.shared().Dead(ctx, dataDir) }

// Replicates reports whether r's source and src are the same server: a lock taken at one address must show at the
// other. One server may have several names, and servers of two groups may share a server_id. An error means that an
// address does not answer.
func (s *Server) Replicates(ctx context.Context, r *Replication, src Source) (bool, error) {
	return s.shared().Replicates(ctx, r, src)
}

// ManagesSemiSync reports whether Config.SemiSync is set.
func (s *Server) ManagesSemiSync() bool { return s.shared().ManagesSemiSync() }

// Close waits up to a statement timeout for Promote's background work, then closes the connections. Other operations in
// flight fail.
func (s *Server) Close() error { return s.shared().Close() }

// KeepReady keeps a working connection in the fence lane.
func (s *Server) KeepReady(ctx context.Context) error { return s.shared().KeepReady(ctx) }

// Address is the datasource's address.
func (s *Server) Address() string { return s.shared().Address() }

// Ping asks the server for a sign of life within the statement timeout. An
// error wraps ErrUnreachable if no connection could be made.
func (s *Server) Ping(ctx context.Context) error { return s.shared().Ping(ctx) }

// TextLogs returns the server's data directory, and the absolute paths of its slow log and its error log. A log that is
// off, or that goes to the standard error, is left out.
func (s *Server) TextLogs(ctx context.Context) (dataDir string, paths []string, err error) {
	return s.shared().TextLogs(ctx)
}

// ReopenLogs makes the server open its slow log and its error log again. The statement is not replicated.
func (s *Server) ReopenLogs(ctx context.Context) error { return s.shared().ReopenLogs(ctx) }

// MySQLThreads judges the threads of a MySQL server, which State does not support.
func (s *Server) MySQLThreads(ctx context.Context) (t Threads, err error) {
	return s.shared().MySQLThreads(ctx)
}

// OwnTLS returns the TLS settings that this server replicates with, or last did, under those of the configuration. The
// result is nil if none are known. OwnTLS does no I/O.
func (s *Server) OwnTLS() *api.ReplicationTLS { return s.shared().OwnTLS() }

// SetGroupTLS records the OwnTLS of another server of the group. A server that has no source, and no TLS settings of its
// own, follows with these. SetGroupTLS does no I/O.
func (s *Server) SetGroupTLS(t api.ReplicationTLS) { s.shared().SetGroupTLS(t) }

// LacksTLS reports whether r lacks a setting of Config.ReplicationTLS. Follow applies the settings.
func (s *Server) LacksTLS(r *Replication) bool { return s.shared().LacksTLS(r) }

// Greets opens a connection and waits for the first byte of the greeting, which even a full server sends. The kernel
// accepts connections for a stopped process, but no greeting follows.
func (s *Server) Greets(ctx context.Context) error { return s.shared().Greets(ctx) }
