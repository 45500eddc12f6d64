package backups

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The hosts of a scene.
const (
	keeperHost = iota
	s3Host
	firstDBHost
)

// Ports can be fixed, because each host has its own namespace.
const (
	grpcPort = 9080
	s3Port   = 7070
)

const (
	cluster   = "shop"
	group     = "orders"
	bucket    = "backups"
	accessKey = "scene-access-key"
	secretKey = "scene-secret-key"
	password  = "scene-password-and-token"
)

// scene is a host group with its storage. dbs[0] starts as the primary, and has the empty database app.
type scene struct {
	*testing.T
	fleet  *fleet.Fleet
	bin    string
	keeper *fleet.Keeper
	dbs    []*fleet.Maria
	agents []*fleet.Agent

	serverArgs []string

	agentAccount, replicationAccount fleet.Account

	s3        *fleet.Proc
	relay     *relay
	bucketDir string         // holds the objects as files
	archive   backup.Archive // bypasses the relay

	passwordRef, secretKeyRef string
}

// newStorage starts only the S3 server and the relay. It leaves hosts for the database servers.
func newStorage(t *testing.T, servers int) *scene { return newStorageOf(t, "", servers) }

// newHosts starts nothing, so its agents need noStorage.
func newHosts(t *testing.T, flavor string, servers int) *scene {
	if !*long {
		t.Parallel()
	}
	s := &scene{T: t, relay: &relay{}, fleet: fleet.ForTest(t, fleet.Options{Cost: fleet.Light, Flavor: flavor, Hosts: firstDBHost + servers})}
	s.agentAccount, s.replicationAccount = s.fleet.Accounts(password)
	var err error
	s.passwordRef, err = s.fleet.Secret("password", password)
	s.must(err)
	s.secretKeyRef, err = s.fleet.Secret("s3", secretKey+"\n")
	s.must(err)
	return s
}

func newStorageOf(t *testing.T, flavor string, servers int) *scene {
	s := newHosts(t, flavor, servers)
	s.bucketDir = s.path("objects", bucket)
	s.must(os.MkdirAll(s.bucketDir, 0o700))
	s.s3 = s.startS3("s3", s3Host, s.at(s3Host, s3Port))
	s.relay = newRelay(t, s.fleet.Host(fault.Driver).IP(), s.at(s3Host, s3Port))
	s.archive = backup.Archive{Store: s.open(storageAt("http://" + s.at(s3Host, s3Port))), Group: group}
	return s
}

// newScene returns once the group is healthy. agentArgs override the agents' flags.
func newScene(t *testing.T, servers int, agentArgs ...string) *scene {
	testkit.NeedMaria(t)
	return newStorage(t, servers).startGroup(servers, agentArgs)
}

func newMySQLScene(t *testing.T, servers int, agentArgs ...string) *scene {
	testkit.NeedMySQL(t)
	return newStorageOf(t, testkit.FlavorMySQL, servers).startGroup(servers, agentArgs)
}

func (s *scene) startGroup(servers int, agentArgs []string) *scene {
	t := s.T
	t.Cleanup(s.checkLogs)
	var err error
	s.bin, err = s.fleet.BinDir(t.Context())
	s.must(err)
	keepers, err := s.fleet.NewKeepers(t.Context(), fleet.KeeperConfig{Process: s.process(keeperHost)})
	s.must(err)
	s.keeper = keepers[0]
	s.must(s.keeper.Start(t.Context()))
	s.startServers(servers)
	for i, db := range s.dbs {
		grpc := []string{"--grpc", s.at(firstDBHost+i, grpcPort), "--grpc-token-ref", s.passwordRef}
		agent, err := s.fleet.NewAgent(t.Context(), fleet.AgentConfig{
			Name: fmt.Sprint("agent", i+1), Process: s.process(firstDBHost + i), Maria: db, Account: s.agentAccount, Replication: s.replicationAccount,
			// A snapshot of the keepers would run into the faults that the relay aims at other objects.
			Args: slices.Concat(grpc, s.storageFlags("backup-"), []string{"--backup-keepers-every=0"}, agentArgs),
		})
		s.must(err)
		s.agents = append(s.agents, agent)
	}
	s.must(fleet.StartAll(t.Context(), s.agents...))
	s.publish()
	s.healthy()
	return s
}

func (s *scene) startServers(n int) {
	for i := range n {
		db, err := s.fleet.NewMaria(s.Context(), fleet.MariaConfig{Name: fmt.Sprint("db", i+1), Host: s.fleet.Host(firstDBHost + i), Args: s.serverArgs})
		s.must(err)
		s.dbs = append(s.dbs, db)
	}
	s.must(s.fleet.StartGroup(s.Context(), s.dbs, password))
	s.sql(0, "CREATE DATABASE app")
}

func (s *scene) process(host int) fleet.Process {
	return fleet.Process{Host: s.fleet.Host(host), KillOnClose: true}
}

// withoutProxies are the lines of the switch section. An automatic failover needs the votes of proxies, which most scenes lack.
var withoutProxies = []string{"auto_failover: false", "frequency: 1s"}

func (s *scene) publish(switchKeys ...string) {
	s.Helper()
	s.await(func() error {
		return s.fleet.Push(s.Context(), fleet.Configuration{
			Cluster: cluster, Group: group, Servers: s.dbs, User: "zero_probe", PasswordRef: s.passwordRef, Switch: append(switchKeys, withoutProxies...),
		})
	})
}

// startProxy starts the proxy that a switch needs for its votes.
func (s *scene) startProxy() {
	s.Helper()
	_, err := s.fleet.StartProxy(s.Context(), fleet.ProxyConfig{Name: "p1", Process: s.process(keeperHost), Cluster: cluster, NotReady: true})
	s.must(err)
}

func (s *scene) startS3(name string, host int, address string, flags ...string) *fleet.Proc {
	return s.start(host, fleet.ProcConfig{
		Name: name, Path: peer(s.T, "versitygw"), Env: []string{"ROOT_ACCESS_KEY=" + accessKey, "ROOT_SECRET_KEY=" + secretKey},
		Args: append(flags, "--quiet", "--keep-alive", "--port", address, "posix", s.path("objects")),
		Ready: func(ctx context.Context) error {
			c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			return c.Close()
		},
	})
}

func (s *scene) start(host int, cfg fleet.ProcConfig) *fleet.Proc {
	cfg.KillOnClose, cfg.NetNS = true, s.fleet.Host(host).Namespace()
	p, err := s.fleet.NewProc(cfg)
	s.must(err)
	s.must(p.Start(s.Context()))
	return p
}

// checkLogs looks for keys and crashes in the daemons' logs and data. After a failure it shows the agents' logs.
func (s *scene) checkLogs() {
	found, err := s.fleet.RunInput(context.Background(), secretKey+"\n"+accessKey+"\npanic:\nDATA RACE", "sh", "-c", "grep -rahFf- k1* agent* | grep -v '^--- '") // that line is the fleet's copy of the command line
	if err != nil || found.Stdout != "" {
		s.Errorf("the search for keys and crashes: %.500q, %v", found.Stdout, err)
	}
	for _, agent := range s.agents {
		if s.Failed() {
			s.Log(agent.LogTail(12))
		}
	}
}

func storageAt(endpoint string) store.Config {
	return store.Config{Location: "s3://" + bucket, Endpoint: endpoint, AccessKeyID: accessKey, SecretAccessKey: secretKey}
}

func (s *scene) open(cfg store.Config) store.Store {
	storage, err := store.Open(cfg)
	s.must(err)
	s.Cleanup(func() { storage.Close() })
	return storage
}

// storageFlags names the storage behind the relay. prefix begins each flag's name.
func (s *scene) storageFlags(prefix string) []string {
	p := "--" + prefix
	return []string{p + "storage", "s3://" + bucket, p + "s3-endpoint", s.relay.url, p + "s3-access-key-id", accessKey, p + "s3-secret-key-ref", s.secretKeyRef}
}

func (s *scene) at(host, port int) string { return s.fleet.Host(host).Addr(port) }

func (s *scene) path(parts ...string) string {
	return filepath.Join(s.fleet.Dir(), filepath.Join(parts...))
}

func (s *scene) must(err error) {
	s.Helper()
	must(s.T, err)
}

func (s *scene) await(cond func() error) {
	s.Helper()
	await(s.T, cond)
}

// step runs a subtest on the same scene. A failed step ends the test.
func (s *scene) step(name string, test func(*scene)) {
	if !s.Run(name, func(t *testing.T) {
		sub := *s
		sub.T = t
		test(&sub)
	}) {
		s.FailNow()
	}
}

func (s *scene) zeroctl(args ...string) fleet.Result {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 3*patience)
	defer cancel()
	result, err := s.fleet.Zeroctl(ctx, args...)
	s.must(err)
	return result
}

// exitRefused is zeroctl's exit code for a request that has started nothing.
const exitRefused = 4

// accepted repeats a command while the keeper refuses it, because the keeper judges from the last heartbeats.
// A task that has begun is not repeated.
func (s *scene) accepted(args ...string) (result fleet.Result) {
	s.Helper()
	s.await(func() error {
		result = s.zeroctl(args...)
		return expect(result.Code != exitRefused, "zeroctl %v: %+v", args, result)
	})
	return result
}

func (s *scene) awaitZeroctl(args ...string) {
	s.Helper()
	s.await(func() error {
		result := s.zeroctl(args...)
		return expect(result.Code == 0, "zeroctl %v: %+v", args, result)
	})
}

func (s *scene) switchTo(i int) {
	s.Helper()
	_, err := s.fleet.Switch(s.Context(), group, i, "test")
	s.must(err)
}

// healthy waits until the group is writable, every replica acknowledges, and only the single keeper needs a look.
func (s *scene) healthy() {
	s.Helper()
	s.await(func() error {
		text := s.zeroctl("status").Stdout
		return expect(strings.Count(text, "\n! ") == 1 && strings.Contains(text, "read-write") && strings.Count(text, " member ") == len(s.dbs)-1, "%s", text)
	})
}

func (s *scene) sql(db int, statements ...string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	s.must(s.dbs[db].Exec(ctx, statements...))
}

func (s *scene) value(db int, query string) string {
	s.Helper()
	v, err := s.dbs[db].Value(s.Context(), query)
	s.must(err)
	return v
}

// archived waits until the archive has a server's last transaction from that server.
func (s *scene) archived(db int) {
	s.Helper()
	want, err := gtid.ParseState(s.value(db, s.dbs[db].SQL("SELECT @@gtid_binlog_state")))
	s.must(err)
	s.await(func() error {
		segments, err := s.archive.Segments(s.Context())
		return expect(slices.ContainsFunc(segments, func(seg backup.Segment) bool {
			after, _ := gtid.ParseState(seg.After)
			return seg.Server == s.dbs[db].Addr() && after.Covers(want)
		}), "none of %d segments reaches %s: %v", len(segments), want, err)
	})
}
