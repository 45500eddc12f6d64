package supervise

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

const optionsHead = "# zeroagent supervise writes this file before each start of the server.\n"

// managed describes the server to the code that zeroctl setup uses.
func (c Config) managed(serverID string) *dbserver.Server {
	host, port, _ := net.SplitHostPort(c.Address) // the agent's validation refuses a malformed address
	facts := c.Server.facts()
	facts.Variables["port"] = port
	return &dbserver.Server{
		Found: facts, Process: dbserver.Process{GID: -1, OptionDir: c.Volume.path("conf/zero.d")},
		IP: host, ServerID: serverID, Domain: "0", Protection: dbserver.Verified,
	}
}

// AgentSettings returns the agent's settings that must match the volume and the accounts, and those that an operator may change.
// zeroagent is the path of this program.
func (c Config) AgentSettings(zeroagent string) (fixed, defaults map[string]string) {
	server := c.managed("")
	control := fmt.Sprintf("'%s' server --volume %s ", strings.ReplaceAll(zeroagent, "'", `'\''`), c.Volume)
	fixed = map[string]string{
		"data": c.Volume.agentDir(), "socket": c.Volume.socket(), "server-conf": server.RecoveryFile(), "guard": "true", "strict-accounts": "true",
		"user": dbserver.AgentUser, "password-ref": c.Secrets.ref("agent.password"),
		"replication-user": dbserver.ReplicationUser, "replication-password-ref": c.Secrets.ref("replication.password"),
		"replication-tls-ca":  server.CAFile(),
		"clone-start-command": control + string(Start), "clone-stop-command": control + string(Stop),
	}
	defaults = map[string]string{
		"http": ":7301", "listen": ":7302", "join-file": filepath.Join(c.Secrets.dir, "zeroagent.join"),
		"dba-user": "root", "dba-password-ref": c.Secrets.ref("root.password"), "replication-tls-verify": "true",
	}
	for _, name := range dbserver.AgentSwitches {
		defaults[name] = "true"
	}
	return fixed, defaults
}

// writeOptions writes the option files. Later lines win: defaults for a container, the operator's files, what zero needs,
// and the host group's settings, which the agent writes.
func (s *supervisor) writeOptions() error {
	v, server := s.Volume, s.managed(s.record.ServerID)
	base := []string{
		"[mysqld]", "character_set_server = utf8mb4", "max_binlog_size = " + dbserver.NewBinlogSize,
		"skip_name_resolve = 1 # logins go on while DNS fails",
		"binlog_expire_logs_seconds = 864000",
		"secure_file_priv = " + v.path("files") + " # the server's user can read the agent's key",
	}
	if s.Server.flavor() == mysql.MySQL {
		base = append(base, "loose_mysqlx = 0")
	} else {
		base = append(base, dbserver.KeepAlive...)
	}
	if s.Memory > 0 {
		pool, err := tuning.PoolOf(s.Server.version, nil).Resolve(string(s.Server.flavor()), tuning.BufferPool, tuning.Auto, s.Memory)
		if err != nil {
			return err
		}
		base = append(base, tuning.BufferPool+" = "+pool)
	}
	if exists(v.restoredOptions()) {
		base = append(base, "!include "+v.restoredOptions())
	}
	for _, file := range s.Server.files {
		base = append(base, "!include "+file)
	}
	bind := "*"
	if net.ParseIP(server.IP).IsLoopback() {
		bind = server.IP
	}
	base = append(base, "[mysqld]", "datadir = "+v.dataDir(), "socket = "+v.socket(), "pid_file = "+v.path("run/mysqld.pid"),
		"port = "+server.Found.Port(), "bind_address = "+bind, "skip_networking = 0")
	password := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s.Secrets.root)
	var issuer *dbserver.Authority // nil keeps the certificate, because a full volume could leave a new one without its key
	if !exists(v.recordFile()) || !exists(server.ReplicationFile()) {
		issuer = &s.Secrets.ca
	}
	err := errors.Join(
		server.WriteReplication(issuer), server.WriteManaged(), writeLines(v.baseOptions(), base...),
		writeLines(v.serverOptions(), "!include "+v.baseOptions(), "!include "+server.ReplicationFile(), "!include "+server.ManagedFile(),
			"!includedir "+v.groupOptions()),
		writeLines(v.clientOptions(), "[client]", "socket = "+v.socket(), "user = root", `password = "`+password+`"`))
	if errors.Is(err, syscall.ENOSPC) && exists(v.recordFile()) { // an operator needs the running container to free space
		s.Log.Error("the volume is full, so the server keeps its former option files", "error", err)
		return nil
	}
	return err
}

func writeLines(path string, lines ...string) error {
	return durable.Write(path, []byte(optionsHead+strings.Join(lines, "\n")+"\n"), 0o600)
}
