package dbserver

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/tuning"
)

// zero's accounts have the daemons' default names.
const (
	ProbeUser       = "zero_probe"
	AgentUser       = "zero_agent"
	ReplicationUser = "zero_repl"
)

// The two sides of semi-sync, under both of their names.
var (
	semiSyncSource  = []string{"rpl_semi_sync_master_enabled", "rpl_semi_sync_source_enabled"}
	semiSyncReplica = []string{"rpl_semi_sync_slave_enabled", "rpl_semi_sync_replica_enabled"}
)

// Passwords are those of zero's accounts.
type Passwords struct{ Agent, Replication, Probe string }

func (s *Server) params() mysql.InitParams {
	return mysql.InitParams{
		Flavor: s.Found.Flavor(), AgentUser: AgentUser, ReplicationUser: ReplicationUser, ProbeUser: ProbeUser,
		ManageEvents: true, SemiSync: true, Strict: true,
	}
}

// CreateAccounts runs the SQL of zeroagent init, which writes no binary log.
func (s *Server) CreateAccounts(ctx context.Context, a Admin, passwords Passwords) error {
	p := s.params()
	p.AgentPassword, p.ReplicationPassword, p.ProbePassword = passwords.Agent, passwords.Replication, passwords.Probe
	p.ReplicationTLS = s.Protection != Clear
	statements, err := mysql.InitStatements(p)
	if err != nil {
		return err
	}
	return a.Exec(ctx, statements...)
}

// SecureRoot gives a new server's root@localhost a password, and drops the other accounts that the installation left without one.
func (a Admin) SecureRoot(ctx context.Context, password string) error {
	open, err := a.query(ctx, "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account FROM mysql.user WHERE User = '' OR User = 'root' AND Host <> 'localhost'")
	if err != nil {
		return err
	}
	statements := []string{"SET SESSION sql_log_bin = 0, SESSION sql_mode = 'NO_BACKSLASH_ESCAPES'"}
	for _, found := range open[0] {
		statements = append(statements, "DROP USER "+found["account"])
	}
	return a.Exec(ctx, append(statements, "ALTER USER root@localhost IDENTIFIED BY '"+strings.ReplaceAll(password, "'", "''")+"'")...)
}

// turnOff returns the statements for those of the variables that are on.
func (v Variables) turnOff(names ...string) (statements []string) {
	for _, name := range names {
		if v.On(name) {
			statements = append(statements, "SET GLOBAL "+name+" = 0")
		}
	}
	return statements
}

// PreparePrimary gives a running primary the settings that need no restart. It turns semi-sync off, because replicas do not
// acknowledge while they restart, and on MySQL not before the primary has its agent.
func (a Admin) PreparePrimary(ctx context.Context) error {
	f, err := a.Inspect(ctx)
	if err != nil {
		return err
	}
	statements := append(f.turnOff(semiSyncSource...),
		"SET GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1, GLOBAL binlog_format = 'ROW', GLOBAL max_connect_errors = 4294967295",
		f.pick("SET GLOBAL gtid_strict_mode = 1, GLOBAL slave_net_timeout = 2, GLOBAL relay_log_recovery = 0", "SET GLOBAL replica_net_timeout = 2"))
	if f.Executed+f.Variables["gtid_slave_pos"] == "" {
		// Without any GTID, nothing tells a clone from an empty server. This statement takes one, and changes no data.
		first := "DROP DATABASE IF EXISTS zero_first_gtid_" + rand.Text()
		if f.On("super_read_only") {
			first = "SET GLOBAL super_read_only = 0; " + first + "; SET GLOBAL super_read_only = 1"
		}
		statements = append(statements, first)
	}
	return a.Exec(ctx, statements...)
}

// ForgetReadOnly removes MySQL's persisted read_only values, which would override zero's option file and start the server writable.
// Other failover tools leave them behind.
func (a Admin) ForgetReadOnly(ctx context.Context) error {
	return a.Exec(ctx, forgetReadOnly...)
}

var forgetReadOnly = []string{"RESET PERSIST IF EXISTS read_only", "RESET PERSIST IF EXISTS super_read_only"}

// PrepareAppliers gives a primary that is not restarted the apply threads of ManagedFile, which it needs after its first switch.
func (s *Server) PrepareAppliers(ctx context.Context, a Admin) error {
	const name = "slave_parallel_threads"
	managed, err := s.Found.managedOptions()
	ofGroup := s.Tuning != nil && s.Tuning.Values[name] != ""
	if err != nil || managed[name] == "" || ofGroup {
		return err
	}
	return a.Exec(ctx, "SET GLOBAL "+name+" = "+managed[name])
}

// Unfence gives the administrators of a MariaDB replica the READ_ONLY ADMIN that its agent has revoked.
func (a Admin) Unfence(ctx context.Context, flavor mysql.Flavor) error {
	if flavor != mysql.MariaDB {
		return nil
	}
	return a.Exec(ctx, "SET SESSION sql_mode = ''", accounts.DropRepairRole)
}

// Release is what Admin.Release does beside dropping zero's accounts.
type Release struct {
	Managed  bool // semi-sync has zero's endless timeout, and is turned off
	Detach   bool // forget the source
	Writable bool
	Unlist   bool `json:",omitempty"` // zero has set proxy_protocol_networks
}

// Release makes the server a plain one. Its agent and guard must have ended. The replication account stays while replicas are connected.
func (a Admin) Release(ctx context.Context, r Release) error {
	f, err := a.Inspect(ctx)
	if err != nil {
		return err
	}
	if err := a.Unfence(ctx, f.Flavor()); err != nil {
		return err
	}
	var statements []string
	if r.Managed {
		statements = f.turnOff(slices.Concat(semiSyncSource, semiSyncReplica)...)
	}
	if r.Unlist {
		statements = append(statements, "SET GLOBAL "+tuning.ProxyHosts+" = ''")
	}
	if f.Standby {
		channel := f.pick("'", "FOR CHANNEL '") + site.Channel + "'"
		statements = append(statements, "STOP REPLICA "+channel, "RESET REPLICA "+f.pick(channel+" ALL", "ALL "+channel))
	}
	if r.Detach && len(f.Sources) > 0 {
		statements = append(statements, "STOP REPLICA", "RESET REPLICA ALL")
	}
	if r.Writable {
		statements = append(statements, "SET GLOBAL read_only = 0")
	} else if r.Managed {
		statements = append(statements, "SET GLOBAL read_only = 1")
	}
	statements = append(statements, mysql.Unlogged(f.Flavor(), "DROP DATABASE IF EXISTS "+mysql.ChecksDatabase))
	users := []string{AgentUser, ProbeUser, mysql.CloneUser, mysql.VerifyUser}
	if f.Replicas == 0 {
		users = append(users, ReplicationUser)
	}
	ours := "User IN ('" + strings.Join(users, "', '") + "')"
	if r.Detach { // a replica could not apply the primary's later changes of it
		ours += " OR INSTR(User, '" + site.UserPrefix + "') = 1"
	}
	accounts, err := a.query(ctx, "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account FROM mysql.user WHERE "+ours)
	if err != nil {
		return err
	}
	for _, found := range accounts[0] {
		statements = append(statements, mysql.Unlogged(f.Flavor(), "DROP USER "+found["account"]))
	}
	return a.Exec(ctx, statements...)
}
