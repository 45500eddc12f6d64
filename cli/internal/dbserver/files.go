package dbserver

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// The files of TLS. They lie beside the option files, where AppArmor lets the server read, and which a clone does not replace.
const (
	caFile          = "zero-ca.pem"
	certificateFile = "zero-cert.pem"
	keyFile         = "zero-key.pem"
)

// Server is a local server as it was found, and what it shall become. A caller stores it to resume an interrupted preparation.
type Server struct {
	Found      Facts      `json:"found"`
	Process    Process    `json:"process"`
	IP         string     `json:"ip"` // or a host name
	ServerID   string     `json:"serverId"`
	Domain     string     `json:"domain,omitempty"` // the group's gtid_domain_id, on MariaDB
	Protection Protection `json:"protection"`
	Tuning     *Tuning    `json:"tuning,omitempty"` // only of a group's first server

	LocalIP   string `json:"localIp,omitempty"` // see Locate
	Bind      string `json:"bind,omitempty"`
	SkipNames bool   `json:"skipNames,omitempty"` // it gets skip_name_resolve
}

// NewServerID draws an id that a group's history cannot contain, even at a former host's address.
func NewServerID() string { return strconv.Itoa(1<<24 + rand.IntN(math.MaxInt32-1<<24)) }

// AgentSwitches are the agent's settings that are off in the data directory of an earlier installation. A server that zero prepares
// needs them on whatever its agent's directory holds.
var AgentSwitches = []string{"manage-events", "strict-accounts", "clone-beside", "check-option-files", "backup-exclusive"}

// Address is the server's host:port in its group.
func (s *Server) Address() string { return net.JoinHostPort(s.IP, s.Found.Port()) }

func (s *Server) file(name string) string { return filepath.Join(s.Process.OptionDir, name) }

// ReplicationFile is the option file that stays when zero goes.
func (s *Server) ReplicationFile() string { return s.file("zz-replication.cnf") }

// ManagedFile is the option file that needs an agent.
func (s *Server) ManagedFile() string { return s.file("zz-zero.cnf") }

// CAFile has the CA of the group's servers, after WriteReplication with an Authority.
func (s *Server) CAFile() string { return s.file(caFile) }

// RecoveryFile is the agent's --server-conf. It is empty on MySQL, which needs none.
func (s *Server) RecoveryFile() string {
	return s.Found.pick(filepath.Join(filepath.Dir(s.Process.OptionDir), "zero.cnf"), "")
}

// Files lists all that the Write methods and Recertify may write.
func (s *Server) Files() []string {
	files := []string{
		s.ReplicationFile(), s.ManagedFile(), s.InheritedFile(), s.file(tuning.FileName),
		s.CAFile(), s.file(clientsCAFile), s.file(certificateFile), s.file(keyFile),
	}
	if s.RecoveryFile() != "" {
		files = append(files, s.RecoveryFile())
	}
	return files
}

// KeepAlive makes MariaDB probe an idle connection after 20 s, and not after the kernel's two hours. That ends a lost proxy's sessions
// in a group with client_address, where the process list does not tell the agent which connection a session has.
var KeepAlive = []string{"tcp_keepalive_time = 20", "tcp_keepalive_interval = 5", "tcp_keepalive_probes = 8"}

// WriteReplication writes ReplicationFile. With a CA, the server also gets a certificate.
func (s *Server) WriteReplication(ca *Authority) error {
	lines := []string{"server_id = " + s.ServerID, "sync_binlog = 1", "innodb_flush_log_at_trx_commit = 1", "loose_binlog_format = ROW"}
	if s.Found.Flavor() == mysql.MySQL {
		lines = append(lines, "log_replica_updates = ON", "gtid_mode = ON", "enforce_gtid_consistency = ON", "performance_schema = ON")
	} else {
		lines = append(lines, "log_slave_updates = 1", "gtid_domain_id = "+s.Domain)
		lines = append(lines, KeepAlive...)
		// An adopted primary restarts without ManagedFile, and would need the plugin metadata_lock_info until its next start.
		managed, err := s.Found.managedOptions()
		if err != nil {
			return err
		}
		for _, name := range []string{"performance_schema", "performance_schema_instrument"} {
			lines = append(lines, name+" = "+managed[name])
		}
	}
	if !s.Found.On("log_bin") {
		lines = append(lines, "log_bin = binlog")
	}
	if s.Found.Empty() { // the default name changes with the host's name
		lines = append(lines, "relay_log = relay")
	}
	if bind := s.bindAddress(); bind != "" {
		lines = append(lines, "skip_networking = 0", "bind_address = "+bind)
	}
	if s.SkipNames { // otherwise every login waits for DNS, and logs its failure
		lines = append(lines, "skip_name_resolve = 1")
	}
	if ca != nil {
		if err := s.writeCertificate(*ca); err != nil {
			return err
		}
		lines = append(lines, "ssl_cert = "+s.file(certificateFile), "ssl_key = "+s.file(keyFile), "ssl_ca = "+s.CAFile())
	}
	return s.setOptions(lines...)
}

// setOptions sets options in ReplicationFile. Its other lines stay, because the server may have run on them since an earlier fleet.
func (s *Server) setOptions(lines ...string) error {
	old, err := os.ReadFile(s.ReplicationFile())
	if errors.Is(err, fs.ErrNotExist) {
		old = []byte("# Written by zeroctl. The server needs these settings to replicate, also without zero.\n[mysqld]\n")
	} else if err != nil {
		return err
	}
	set := map[string]bool{}
	for _, line := range lines {
		name, _, _ := strings.Cut(line, " = ")
		set[name] = true
	}
	var kept []string
	for line := range strings.SplitSeq(strings.TrimSuffix(string(old), "\n"), "\n") {
		if name, _, _ := strings.Cut(line, " = "); !set[name] {
			kept = append(kept, line)
		}
	}
	return durable.Write(s.ReplicationFile(), []byte(strings.Join(append(kept, lines...), "\n")+"\n"), 0o644)
}

func (s *Server) writeCertificate(ca Authority) error {
	files, err := ca.issue(s.IP)
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := durable.Write(s.file(name), content, 0o640); err != nil {
			return err
		}
		if err := os.Chown(s.file(name), -1, s.Process.GID); err != nil {
			return err
		}
	}
	return nil
}

// WriteManaged writes ManagedFile, with the settings of zeroagent init.
func (s *Server) WriteManaged() error {
	port, err := strconv.ParseUint(s.Found.Port(), 10, 16)
	if err != nil {
		return fmt.Errorf("the server's port: %w", err)
	}
	p := s.params()
	p.ReportHost, p.ReportPort, p.ServerConf = s.IP, uint16(port), s.RecoveryFile()
	text, err := mysql.Settings(p)
	if err != nil {
		return err
	}
	if _, err := os.Stat(p.ServerConf); p.ServerConf != "" && errors.Is(err, fs.ErrNotExist) {
		if err := durable.Write(p.ServerConf, nil, 0o644); err != nil {
			return err
		}
	}
	return durable.Write(s.ManagedFile(), []byte(text), 0o644)
}

// RemoveManaged undoes WriteManaged. With readOnly, the server still starts read-only.
func (s *Server) RemoveManaged(readOnly bool) error {
	if readOnly {
		if err := s.setOptions("read_only = 1"); err != nil {
			return err
		}
	}
	return errors.Join(s.keepTuning(), os.RemoveAll(s.ManagedFile()), os.RemoveAll(s.RecoveryFile()))
}

// InEffect checks that a restarted server runs with ReplicationFile, and if managed also with ManagedFile.
func (s *Server) InEffect(now Facts, managed bool) error {
	lacks := now.Lacks(s.ListenIP())
	if now.Variables["server_id"] != s.ServerID {
		lacks = append(lacks, "server_id "+s.ServerID)
	}
	if !now.OffersTLS() || s.Protection == Verified && now.Variables["ssl_cert"] != s.file(certificateFile) {
		lacks = append(lacks, "its certificate")
	}
	if managed && !now.ReadOnly() {
		lacks = append(lacks, "read_only")
	}
	if len(lacks) > 0 {
		return fmt.Errorf("the server runs without %s: remove what overrides zero's files in %s, such as a later option, a flag of its service or SET PERSIST",
			strings.Join(lacks, ", "), s.Process.OptionDir)
	}
	return nil
}
