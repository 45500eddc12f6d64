package dbserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/series"
	"github.com/zerokeeper/zero/transport/site"
)

const showAllVariables = "SHOW GLOBAL VARIABLES"

// showVariables asks for the variables that this package reads. Each flavour lacks some of them.
const showVariables = `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'port', 'pid_file', 'datadir', 'bind_address',
'skip_networking', 'server_id', 'server_uuid', 'read_only', 'super_read_only', 'log_bin', 'log_slave_updates', 'log_replica_updates', 'gtid_mode', 'gtid_domain_id',
'gtid_slave_pos', 'performance_schema', 'have_ssl', 'ssl_cert', 'ssl_key', 'ssl_ca', 'event_scheduler', 'wsrep_on', 'group_replication_group_name',
'innodb_page_size', 'lower_case_table_names', 'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled', 'rpl_semi_sync_slave_enabled',
'rpl_semi_sync_replica_enabled', 'binlog_storage_engine', 'skip_name_resolve')`

// Variables are a server's global variables.
type Variables map[string]string

func variablesOf(rows []row) Variables {
	v := Variables{}
	for _, r := range rows {
		v[r["Variable_name"]] = r["Value"]
	}
	return v
}

// Flavor tells MariaDB from MySQL.
func (v Variables) Flavor() mysql.Flavor {
	if strings.Contains(v["version"], "MariaDB") {
		return mysql.MariaDB
	}
	return mysql.MySQL
}

// On reports whether one of the variables is on.
func (v Variables) On(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return v[name] == "ON" })
}

// ReadOnly reports whether read_only stops clients' writes.
func (v Variables) ReadOnly() bool { return series.ReadOnly(v["read_only"]) }

// pick returns the text for the server's flavour.
func (v Variables) pick(forMariaDB, forMySQL string) string {
	if v.Flavor() == mysql.MySQL {
		return forMySQL
	}
	return forMariaDB
}

// selectExecuted is a statement of its own, because SHOW VARIABLES cuts long values.
func (v Variables) selectExecuted() string {
	return "SELECT @@global." + v.pick("gtid_binlog_state", "gtid_executed") + " AS executed"
}

// release returns the version's three numbers. An unreadable version has zeros, and is therefore too old.
func (v Variables) release() []int {
	r := make([]int, 3)
	if _, err := fmt.Sscanf(v["version"], "%d.%d.%d", &r[0], &r[1], &r[2]); err != nil {
		clear(r)
	}
	return r
}

func (v Variables) oldest() string { return v.pick("10.6.0", "8.0.33") }

// TooOld reports whether zero cannot manage the version. Inspect then reads only variables.
func (v Variables) TooOld() bool {
	return slices.Compare(v.release(), Variables{"version": v.oldest()}.release()) < 0
}

// Facts are what a server says of itself. They hold no secret.
type Facts struct {
	Variables `json:"variables"`
	Executed  string   `json:"executed,omitempty"`  // the GTIDs of its binary log
	Databases []string `json:"databases,omitempty"` // without the server's own
	Sources   []Source `json:"sources,omitempty"`
	Replicas  int      `json:"replicas,omitempty"` // sessions that read the binary log
	Clients   []Client `json:"-"`
	Readers   []Client `json:"-"`                // of the binary log
	Events    int      `json:"events,omitempty"` // enabled scheduled events
	Standby   bool     `json:"-"`                // it has the channel of a standby's primary, which is not among Sources
}

// Source is a replication connection of the server.
type Source struct {
	Address  string `json:"address"`
	ServerID string `json:"serverId"`
	Named    bool   `json:"named,omitempty"`
	GTID     bool   `json:"gtid,omitempty"`
	Running  bool   `json:"running,omitempty"` // both threads; the receiver may wait for its next attempt, as after the source's restart
	TLS      bool   `json:"-"`
	Verifies bool   `json:"-"`                 // the source's certificate
	Partial  bool   `json:"partial,omitempty"` // delayed or filtered
}

// Client is an account with a session, and the host that it comes from.
type Client struct{ User, Host string }

// Inspect reads the server's facts, and changes nothing.
func (a Admin) Inspect(ctx context.Context) (Facts, error) {
	var f Facts
	results, err := a.query(ctx, showVariables)
	if err != nil {
		return f, err
	}
	f.Variables = variablesOf(results[0])
	if f.TooOld() { // it may not know the statements below, and Supported refuses it
		return f, nil
	}
	results, err = a.query(ctx,
		f.selectExecuted()+", (SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS = 'ENABLED') AS events",
		`SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA
WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', '#mysql50#lost+found', '`+mysql.ChecksDatabase+`', '`+markers.Database+`')
AND (SCHEMA_NAME <> 'test' OR EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'test')) ORDER BY 1`,
		f.pick("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"),
		"SELECT USER AS user, HOST AS host, COMMAND AS command FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() AND COMMAND <> 'Daemon' AND HOST <> ''")
	if err != nil {
		return f, err
	}
	for _, r := range results[0] {
		f.Executed = r["executed"]
		if f.Events, err = strconv.Atoi(r["events"]); err != nil {
			return f, fmt.Errorf("count the scheduled events: %w", err)
		}
	}
	for _, r := range results[1] {
		f.Databases = append(f.Databases, r["name"])
	}
	for _, r := range results[2] {
		if r["Connection_name"]+r["Channel_Name"] == site.Channel {
			f.Standby = true
			continue
		}
		f.Sources = append(f.Sources, sourceOf(r))
	}
	for _, r := range results[3] {
		c := Client{User: r["user"], Host: r["host"]}
		if i := strings.LastIndexByte(c.Host, ':'); i >= 0 {
			c.Host = c.Host[:i]
		}
		if strings.HasPrefix(r["command"], "Binlog Dump") {
			f.Replicas++
			f.Readers = append(f.Readers, c)
		} else if !slices.Contains(f.Clients, c) {
			f.Clients = append(f.Clients, c)
		}
	}
	return f, nil
}

func sourceOf(r row) Source {
	reconnects := r["Slave_IO_Running"] == "Connecting" && r["Master_Server_Id"] != "0"
	s := Source{
		Address: net.JoinHostPort(r["Master_Host"], r["Master_Port"]), ServerID: r["Master_Server_Id"],
		Named: r["Connection_name"]+r["Channel_Name"] != "", GTID: cmp.Or(r["Using_Gtid"], "No") != "No" || r["Auto_Position"] == "1",
		TLS: r["Master_SSL_Allowed"] == "Yes", Verifies: r["Master_SSL_Verify_Server_Cert"] == "Yes" || r["Master_SSL_CA_File"]+r["Master_SSL_CA_Path"] != "",
		Running: (r["Slave_IO_Running"] == "Yes" || reconnects) && r["Slave_SQL_Running"] == "Yes", Partial: r["SQL_Delay"] != "0",
	}
	for column, value := range r {
		s.Partial = s.Partial || strings.HasPrefix(column, "Replicate_") && value != ""
	}
	return s
}

// ErrUnsupported means that no agent could drive the server.
var ErrUnsupported = errors.New("zero cannot manage this server")

// Supported refuses the versions and the kinds of replication that zero does not drive.
func (f Facts) Supported() error {
	var all []error
	refuse := func(is bool, why string) {
		if is {
			all = append(all, fmt.Errorf("%w: %s", ErrUnsupported, why))
		}
	}
	refuse(f.TooOld(), "it has version "+f.Variables["version"]+": upgrade it to "+f.oldest()+" or newer")
	refuse(f.On("wsrep_on") || f.Variables["group_replication_group_name"] != "", "it is a member of Galera or Group Replication: take it out of that cluster first")
	refuse(series.LogsInInnoDB(f.Variables["binlog_storage_engine"]), "it keeps its binary log in InnoDB: remove binlog_storage_engine from its option files, and restart it")
	refuse(f.Standby || slices.ContainsFunc(f.Sources, func(s Source) bool { return s.Named }), "it has a named replication connection: keep only the default connection")
	return errors.Join(all...)
}

// Empty reports whether the server has no database of its own and takes no part in replication.
func (f Facts) Empty() bool { return len(f.Databases)+len(f.Sources)+f.Replicas == 0 }

// Port returns the TCP port that the server has, or gets once it listens.
func (f Facts) Port() string {
	if f.Variables["port"] == "0" {
		return "3306"
	}
	return f.Variables["port"]
}

// OffersTLS reports whether the server has a certificate. MySQL 8.4 has no have_ssl.
func (f Facts) OffersTLS() bool {
	if have, known := f.Variables["have_ssl"]; known {
		return have == "YES"
	}
	return f.Variables["ssl_cert"] != ""
}

// HasOwnCertificate reports whether somebody gave the server its certificate. MySQL generates server-cert.pem.
func (f Facts) HasOwnCertificate() bool {
	return f.OffersTLS() && !slices.Contains([]string{"", "server-cert.pem"}, f.Variables["ssl_cert"])
}

// WaitsForReplicas reports whether the source side of semi-sync is on.
func (f Facts) WaitsForReplicas() bool { return f.On(semiSyncSource...) }

func (f Facts) listensOn(ip string) bool {
	return !f.On("skip_networking") && slices.ContainsFunc(strings.Split(f.Variables["bind_address"], ","), func(bound string) bool {
		return slices.Contains([]string{"", "*", "::", ip}, bound) || bound == "0.0.0.0" && !strings.Contains(ip, ":")
	})
}

// Lacks lists what a primary at that IP address needs and only a restart can give it.
func (f Facts) Lacks(ip string) (lacks []string) {
	need := func(has bool, what string) {
		if !has {
			lacks = append(lacks, what)
		}
	}
	need(f.listensOn(ip), "a bind_address that includes "+ip)
	need(f.On("log_bin"), "log_bin")
	need(f.On("log_slave_updates", "log_replica_updates"), f.pick("log_slave_updates", "log_replica_updates"))
	if f.Flavor() == mysql.MySQL {
		need(f.On("gtid_mode"), "gtid_mode")
		need(f.On("performance_schema"), "performance_schema")
	}
	return lacks
}
