package upgrade

import (
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// batch is the number of rows that one call of insert adds.
const batch = 10

// agentArgs make agent i an archiver. The first agent is also a tunnel client.
func (s *site) agentArgs(i int) []string {
	args := []string{"--backup-storage", s.store, "--backup-continuous"}
	if s.recipient != "" {
		args = append(args, "--backup-recipients", s.recipient)
	}
	if i == 0 {
		args = append(args, "--tunnel-node", s.node.Addr, "--tunnel-allow", s.Keepers[0].HTTP())
	}
	return args
}

// reportArgs make the proxy a Zabbix proxy of the keepers.
func (s *site) reportArgs() []string {
	return []string{"--zabbix-server", s.Keepers[0].Addr(), "--zabbix-name", "reports"}
}

func (s *site) laptopDir() string { return filepath.Join(s.Fleet.Dir(), "laptop", "data") }

func (s *site) dataDir(p *fleet.Proc) string { return filepath.Join(p.Dir(), "data") }

// addTunnel stores a node, two clients, a transfer and a service.
func (s *site) addTunnel() {
	var nodeArgs []string
	laptopArgs := []string{"tunnel", "run", "--dir", s.laptopDir(), "--name", "laptop"}
	if s.Fleet.Closed() { // the laptop pins the CA of its token, and the agent's client the node's fingerprint
		nodeArgs = []string{"--register-anybody"}
		laptopArgs = append(laptopArgs, "--enrol-key-ref", s.secret("laptop", s.ctl("trust", "token", "tunnel", "laptop")))
	}
	node, err := stage.StartNode(s.ctx, s.Fleet, "n1", nodeArgs...)
	s.must(err)
	s.node = node
	s.laptop = s.background("laptop", append(laptopArgs, "--node", node.Addr)...)
	for i, a := range s.Agents {
		s.must(a.Restart(s.ctx, s.agentArgs(i)...))
	}
	var from, to struct{ TunnelID, AuthCode string }
	s.eventually("both clients have registered", func() error {
		err := errors.Join(s.ask(&from, "tunnel", "show", "--dir", s.laptopDir()), s.ask(&to, "tunnel", "show", "--dir", s.agentTunnelDir()))
		if err == nil && (from.TunnelID == "" || to.TunnelID == "") {
			err = errors.New("a client has no tunnel id")
		}
		return err
	})
	listen := s.freeAddr()
	s.ctl("transfer", "add", "web", "--client", from.TunnelID, "--listen", listen,
		"--tunnel", to.TunnelID, "--auth-code-ref", s.secret("code", to.AuthCode), "--target", s.Keepers[0].HTTP())
	s.tunnelURL = "http://" + listen + "/metrics"
	s.reaches(s.tunnelURL, "zero_")

	token := s.secret("token", "the token of the service web")
	s.ctl("service", "put", "web", "--host", s.Proxies[0].HTTP(), "--token-ref", token, "--max-connections", "50")
	listen = s.freeAddr()
	s.dial = s.background("dial", "service", "dial", "web", "--proxy", node.Addr, "--token-ref", token, "--listen", listen)
	s.serviceURL = "http://" + listen + "/metrics"
	s.reaches(s.serviceURL, "zero_")
}

func (s *site) agentTunnelDir() string { return filepath.Join(s.dataDir(s.Agents[0].Proc), "tunnel") }

// background starts a zeroctl command that runs until it is stopped.
func (s *site) background(name string, args ...string) *fleet.Proc {
	p, err := s.Fleet.NewProc(fleet.ProcConfig{Name: name, Path: filepath.Join(s.bin, "zeroctl"), Args: args, KillOnClose: true})
	s.must(err)
	s.must(p.Start(s.ctx))
	return p
}

// addMonitoring stores monitored objects and values, and lets the proxy report.
func (s *site) addMonitoring() {
	if s.Fleet.Closed() {
		s.ctl("trust", "allow", "--keep", "zabbix")
	}
	for _, line := range []string{
		"host add batch", "item add batch rows --type trapper --value-type unsigned", "item add batch note --type trapper --value-type text",
		"macro add {$SITE} --value north",
		"proxy add reports", "host add zero-cluster --proxy reports --address 127.0.0.1",
		"item add zero-cluster zero.up --value-type unsigned --every 1s",
	} {
		s.ctl(strings.Fields("monitor " + line)...)
	}
	s.must(s.Proxies[0].Restart(s.ctx, s.reportArgs()...))
	s.eventually("the proxy reports", func() error { return s.hasValue("zero-cluster", "zero.up", "1", time.Time{}, time.Now()) })
	s.send("rows", "41")
	s.send("rows", "42")
	s.send("note", "größer,\n\"zwei\" Zeilen")
}

// send stores a value as zabbix_sender does.
func (s *site) send(key, value string) {
	body, err := zabbix.Marshal(map[string]any{"request": "sender data", "data": []map[string]string{{"host": "batch", "key": key, "value": value}}})
	s.must(err)
	leader, err := s.Fleet.Leader(s.ctx)
	s.must(err)
	conn, err := net.DialTimeout("tcp", leader.Addr(), patience)
	s.must(err)
	defer conn.Close()
	s.must(conn.SetDeadline(time.Now().Add(patience)))
	begin := time.Now().Add(-time.Second)
	_, err = conn.Write(zabbix.Encode(zabbix.FlagProtocol, body))
	s.must(err)
	s.eventually("the value is stored", func() error { return s.hasValue("batch", key, value, begin, time.Now().Add(time.Second)) })
}

// hasValue looks for a value in the history of an item, between two times. An empty value stands for any.
func (s *site) hasValue(host, key, value string, from, to time.Time) error {
	var history struct {
		Values []struct {
			Clock, NS int64
			Value     string
		}
	}
	if err := s.ask(&history, "monitor", "history", host, key, "--since", "1h"); err != nil {
		return err
	}
	for _, v := range history.Values {
		if at := time.Unix(v.Clock, v.NS); (value == "" || v.Value == value) && at.After(from) && at.Before(to) {
			return nil
		}
	}
	return fmt.Errorf("%s has no value %q from %v to %v: %v", key, value, from, to, history.Values)
}

// addSections stores sections and a second version of the configuration.
func (s *site) addSections() {
	s.ctl("section", "put", "app", "flags", "first")
	s.ctl("section", "put", "app", "flags", "second")
	s.ctl("section", "put", "--hex", "00ff", "80", "00010203")
	file := filepath.Join(s.Fleet.Dir(), "second.yaml")
	s.must(os.WriteFile(file, []byte(s.Config+"    max_connections: 77\n"), 0o600))
	s.ctl("config", "push", file)
}

// addRows stores a full backup, and transactions of two primaries after it.
func (s *site) addRows() {
	s.must(s.Healthy(s.ctx))
	s.exec("CREATE TABLE notes (id INT AUTO_INCREMENT PRIMARY KEY)")
	s.insert()
	s.ctl("backup", "create", stage.Group)
	s.insert()
	s.switchTo(1)
	s.insert()
	s.archived(1)
}

func (s *site) switchTo(i int) {
	_, err := s.Fleet.Switch(s.ctx, stage.Group, i, "a drill")
	s.must(err)
	s.eventually("the old primary is a recorded replica", func() error {
		var answer struct{ Groups []api.Group }
		err := s.ask(&answer, "group", "show", stage.Group)
		if err == nil && answer.Groups[0].Datasources[1-i].Replica != "member" {
			err = fmt.Errorf("the datasources are %+v", answer.Groups[0].Datasources)
		}
		return err
	})
	s.must(s.Healthy(s.ctx))
}

func (s *site) insert() {
	for range batch {
		s.exec("INSERT INTO notes VALUES ()")
	}
	s.rows += batch
}

func (s *site) exec(statement string) {
	db, err := s.Open(s.Proxies[0])
	s.must(err)
	defer db.Close()
	_, err = db.ExecContext(s.ctx, statement)
	s.must(err)
}

// certificate returns the certificate that the proxy shows its clients.
func (s *site) certificate() (der string) {
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[0]))
	s.must(err)
	seen := errors.New("the certificate has arrived")
	cfg.TLS = &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
		der = string(state.PeerCertificates[0].Raw)
		return seen
	}}
	connector, err := mysql.NewConnector(cfg)
	s.must(err)
	db := sql.OpenDB(connector)
	defer db.Close()
	if err := db.PingContext(s.ctx); der == "" {
		s.t.Fatalf("the proxy showed no certificate: %v", err)
	}
	return der
}
