package rebuilds

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// host is a server and its agent.
type host struct {
	*scene
	name, index, ip string
	place           fleet.Host
	db              *fleet.Maria
	agent           *fleet.Agent
	conn            *grpc.ClientConn
}

func (s *scene) newHost() *host {
	i := len(s.hosts)
	h := &host{scene: s, name: fmt.Sprint("db", i+1), index: fmt.Sprint(i), ip: s.fleet.Host(i).IP(), place: s.fleet.Host(i)}
	s.hosts = append(s.hosts, h)
	return h
}

// plain adds a host with a server.
func (s *scene) plain(args ...string) *host {
	h := s.newHost()
	h.install(args...)
	h.boot()
	return h
}

// mounted adds a host whose data directory is a mount point. Its logs lie elsewhere, and its server is not root.
func (s *scene) mounted() *host {
	h := s.newHost()
	h.install("--log-bin="+h.file("logs/binlog"), "--relay-log="+h.file("logs/relay"))
	s.sh(`chmod 755 .; cd %s; mv data seed; mkdir data logs; mount -t tmpfs -o size=400m,mode=755 tmpfs data; mv seed/* data
		printf '[mariadbd]\nuser=mysql\n' >>my.cnf; mkdir data/lost+found; touch logs/other.000001; chown -R mysql: .`, h.name)
	s.Cleanup(func() { s.must(unix.Unmount(h.db.DataDir(), unix.MNT_DETACH)) })
	h.boot()
	return h
}

func (h *host) file(name string) string { return h.path(h.name, name) }

func (h *host) install(args ...string) {
	var err error
	h.db, err = h.fleet.NewMaria(h.Context(), fleet.MariaConfig{Name: h.name, Host: h.place, Args: args})
	h.must(err)
}

// account is the agent's. In a legacy fleet no other agent knows its password, except on MySQL, whose clones copy the account.
func (h *host) account() fleet.Account {
	if h.fleet.Shipped() || h.fleet.Flavor() == testkit.FlavorMySQL {
		return fleet.Account{User: "zero_agent", Password: secret}
	}
	return fleet.Account{User: "zero_agent", Password: secret + h.name}
}

// boot starts the server, and creates the accounts.
func (h *host) boot() {
	h.startServer()
	h.must(h.fleet.InitAccounts(h.Context(), h.db, h.account(), replication))
}

// startServer starts the server, and writes the script with which the agent starts it.
func (h *host) startServer() {
	h.must(h.db.Start(h.Context()))
	h.db.ExpectEnd()
	h.Cleanup(h.killServer)
	// The fleet does not know a server that the agent starts. The timeout ends that server if the test is killed.
	h.sh(`echo "exec timeout -s KILL 30m $(tr '\0' ' ' </proc/%d/cmdline)" >%s`, h.db.PID(), h.file("start"))
}

// hasOnlyDeclaredFiles fails if the agent has made a file that its table lacks.
func (h *host) hasOnlyDeclaredFiles() {
	h.Helper()
	names, err := agent.Files(h.file("agent")).Undeclared()
	h.must(err)
	h.must(expect(len(names) == 0, "the agent of %s has made %q: add a row to agent/internal/statefile/table.go", h.name, names))
}

func (h *host) killServer() {
	h.must(mysql.Signal(h.db.DataDir(), unix.SIGKILL))
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	h.must(testkit.Poll(ctx, 10*time.Millisecond, func(context.Context) error {
		return expect(!mysql.Runs(h.db.DataDir()), "%s survives", h.name)
	}))
}

// capabilities returns those of the packaged unit, and the two with which a server drops root.
func (h *host) capabilities() string {
	unit, err := os.ReadFile("../../../cli/deploy/systemd/zeroagent.service")
	h.must(err)
	set := regexp.MustCompile(`(?m)^CapabilityBoundingSet=(.*)`).FindSubmatch(unit)[1]
	return "--bounding-set=-all,+setuid,+setgid" + strings.ToLower(strings.ReplaceAll(" "+string(set), " CAP_", ",+"))
}

func (h *host) startAgent(args ...string) {
	token := h.ref("token-"+h.name, secret)
	var err error
	h.conn, err = grpc.NewClient(h.ip+":7303", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	h.must(err)
	h.agent, err = h.fleet.NewAgent(h.Context(), fleet.AgentConfig{
		Name: "agent-" + h.name, Maria: h.db, NoService: true, Account: h.account(), Replication: replication,
		Process: fleet.Process{
			Host: h.place, Wrapper: []string{"setpriv", h.capabilities()}, Data: h.file("agent"),
			Env: []string{"ZERO_FAULTPOINT_DIR=" + h.file("points"), "TMPDIR=" + h.fleet.Dir()},
			Ready: func(context.Context) error {
				h.conn.ResetConnectBackoff()
				_, err := agentpb.NewTaskServiceClient(h.conn).CloneStatus(h.authorized(), &agentpb.CloneStatusRequest{})
				return err
			},
		},
		Args: append([]string{"--name", h.name, "--grpc", h.ip + ":7303",
			"--peer-token-ref", token, "--lend-token-ref", h.ref("lend-"+h.name, "lend"), "--grpc-token-ref", token,
			"--clone-start-command", ". " + h.file("start")}, args...),
	})
	h.must(err)
	h.Cleanup(func() {
		h.must(h.conn.Close())
		if h.Failed() {
			h.Log(h.agent.LogTail(8))
		}
		if h.agent.Running() { // before the server, which an undo would start again
			h.must(h.agent.Stop(context.Background()))
		}
		h.must(expect(!strings.Contains(h.agent.LogTail(10000), secret[:4]), "the log of %s holds a secret", h.name))
	})
	h.must(h.agent.Start(h.Context()))
}

func (h *host) authorized() context.Context {
	return metadata.AppendToOutgoingContext(h.Context(), "authorization", "Bearer "+secret)
}

func (h *host) clone(req *agentpb.CloneRequest) error {
	ctx, cancel := context.WithTimeout(h.authorized(), patience)
	defer cancel()
	_, err := agentpb.NewCloneServiceClient(h.conn).Clone(ctx, req)
	return err
}

func (h *host) cancel() {
	h.Helper()
	_, err := agentpb.NewTaskServiceClient(h.conn).CancelClone(h.authorized(), &agentpb.CancelCloneRequest{})
	h.must(err)
}

// until waits for a status of the host's clone.
func (h *host) until(cond func(*agentpb.CloneProgress) bool) (p *agentpb.CloneProgress) {
	h.Helper()
	h.await(func() (err error) {
		p, err = agentpb.NewTaskServiceClient(h.conn).CloneStatus(h.authorized(), &agentpb.CloneStatusRequest{})
		return expect(err == nil && cond(p), "the clone is at %v, %v", p, err)
	})
	return p
}

func copying(p *agentpb.CloneProgress) bool { return p.State == "running" && p.Bytes > 1<<20 }

// ends waits for the end of the clone. "STATE PHASE: ERROR" must begin with the pattern.
func (h *host) ends(pattern string) *agentpb.CloneProgress {
	h.Helper()
	p := h.until(func(p *agentpb.CloneProgress) bool { return p.State != "" && p.State != "running" })
	got := fmt.Sprintf("%s %s: %s", p.State, p.Phase, p.Error)
	h.Log(got)
	h.must(expect(regexp.MustCompile("^"+pattern).MatchString(got), "want %s", pattern))
	return p
}

func (h *host) sql(statements ...string) {
	h.Helper()
	h.must(h.db.Exec(h.Context(), statements...))
}

// whileStopped runs a statement that needs replication stopped. The agent may start replication in between, so the attempt is repeated.
func (h *host) whileStopped(thread, statement string) {
	h.Helper()
	h.await(func() error { return h.db.Exec(h.Context(), "STOP SLAVE "+thread, statement, "START SLAVE "+thread) })
}

func (h *host) value(query string) string {
	h.Helper()
	v, err := h.db.Value(h.Context(), query)
	h.must(err)
	return v
}

// seed writes tables of three engines, in two GTID domains. A replica's copy of the Aria table is complete only after a flush.
func (h *host) seed() {
	if h.db.Flavor() == testkit.FlavorMySQL { // its clones take only InnoDB
		h.sql("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL, v CHAR(36))", "INSERT INTO app.t (v) VALUES (UUID()), (UUID())")
		return
	}
	h.sql("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL, v CHAR(36))",
		"SET STATEMENT gtid_domain_id=7 FOR INSERT INTO app.t SELECT seq, UUID() FROM app.seq_1_to_1000",
		"CREATE TABLE app.aria ENGINE=Aria SELECT * FROM app.t", "CREATE TABLE app.`my-isam` ENGINE=MyISAM SELECT * FROM app.t")
}

// metric waits for a line of the agent's metrics.
func (h *host) metric(line string) {
	h.Helper()
	h.await(func() error {
		_, body, err := fleet.Get(h.Context(), h.agent.URL("/metrics"))
		return expect(strings.Contains(string(body), "\n"+line+"\n"), "%s lacks the metric %s: %v", h.name, line, err)
	})
}
