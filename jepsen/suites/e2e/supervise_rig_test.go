package e2e

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// filled is the patience for servers that initialise and get clones.
const filled = 4 * time.Minute

// supervised is a keeper, a proxy and three runs of `zeroagent supervise` on loopback, under a light load.
type supervised struct {
	*fleet.Fleet
	secrets string
	pods    []*pod
	work    *load.Load
}

// pod is one `zeroagent supervise`.
type pod struct {
	*fleet.Proc
	address, http string
}

func startSupervised(t *testing.T, ctx context.Context, flavor string) *supervised {
	s := &supervised{secrets: t.TempDir()}
	identity := fleet.Flags{Ctl: []string{"--identity", s.secret("fleet/operator.pem")}}
	s.Fleet = newFleetWith(t, fleet.Options{Flavor: flavor, Flags: identity})
	program(t, ctx, s.Fleet, exitOK, "zeroctl", "containers", "secrets", "--dir", s.secrets, "--flavor", flavor)
	program(t, ctx, s.Fleet, exitOK, "zeroagent", "install", filepath.Join(s.Dir(), "bin"))
	own := fleet.Process{NoJoinFile: true}
	keepers, err := s.NewKeepers(ctx, fleet.KeeperConfig{Process: own, Args: []string{"--join-file", s.secret("fleet/zerokeeper.join")}})
	succeeds(t, err)
	succeeds(t, fleet.StartAll(ctx, keepers...))
	proxy, err := s.StartProxy(ctx, fleet.ProxyConfig{Name: "p1", Process: own, Cluster: "main", NotReady: true, Args: []string{"--join-file", s.secret("fleet/zeroproxy.join")}})
	succeeds(t, err)
	for _, name := range []string{"pod0", "pod1", "pod2"} {
		s.pods = append(s.pods, s.startPod(t, name))
	}
	s.apply(t, ctx)
	app := s.login(t, "app", "app/password", "tcp("+proxy.MySQL()+")/app")
	succeeds(t, load.Prepare(ctx, app))
	s.ready(t, ctx)
	s.work = load.Start(ctx, load.Config{DBs: []*sql.DB{app}, Connections: 2, Every: 50 * time.Millisecond, Timeout: filled})
	t.Cleanup(s.work.Stop)
	s.writesGoOn(t, ctx)
	return s
}

func (s *supervised) secret(name string) string { return filepath.Join(s.secrets, name) }

func (s *supervised) startPod(t *testing.T, name string) *pod {
	ports, err := s.FreePorts(3)
	succeeds(t, err)
	at := func(i int) string { return fmt.Sprint(testkit.Loopback, ":", ports[i]) }
	server, err := testkit.ProgramsOf(s.Flavor())
	succeeds(t, err)
	path, err := testkit.LookProgram(server.Server[0])
	succeeds(t, err)
	// The pods' volumes have different paths, and zero reports servers whose settings differ.
	options := write(t, s.Fleet, name+".cnf", "[mysqld]\nmax_connections = 77\nsecure_file_priv = ''\n")
	p := &pod{address: at(0), http: at(1)}
	p.Proc, err = s.NewProc(fleet.ProcConfig{
		Name: name, Path: filepath.Join(s.Dir(), "bin/zeroagent"), StopTimeout: filled, KillOnClose: true,
		Env: []string{"ZERO_KEEPERS=" + s.KeeperAddrs(), "TMPDIR=" + t.TempDir()}, // a starting server removes all temporary tables there
		Args: append([]string{
			"supervise", "--volume", filepath.Join(s.Dir(), name, "volume"), "--secrets=" + s.secret("fleet"), "--name", name,
			"--mysql", p.address, "--http", p.http, "--listen", at(2), "--", path, "--defaults-file=" + options,
		}, server.Options...),
	})
	succeeds(t, err)
	t.Cleanup(func() {
		if p.Running() {
			p.kill(t)
		}
	})
	succeeds(t, p.Launch())
	return p
}

func (s *supervised) servers() string {
	return s.pods[0].address + "," + s.pods[1].address + "," + s.pods[2].address
}

func (s *supervised) apply(t *testing.T, ctx context.Context) {
	t.Helper()
	s.ctl(t, ctx, "containers", "apply", "--dir", s.secrets, "--servers", s.servers(), "--wait", filled.String())
}

// ctl runs zeroctl as the operator of the secrets.
func (s *supervised) ctl(t *testing.T, ctx context.Context, args ...string) {
	t.Helper()
	_, err := s.Ctl(ctx, args...)
	succeeds(t, err)
}

func (s *supervised) login(t *testing.T, user, passwordFile, where string) *sql.DB {
	password, err := os.ReadFile(s.secret(passwordFile))
	succeeds(t, err)
	db, err := sql.Open("mysql", user+":"+strings.TrimSpace(string(password))+"@"+where)
	succeeds(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func (s *supervised) root(t *testing.T, p *pod) *sql.DB {
	return s.login(t, "root", "fleet/root.password", "unix("+p.file("run/mysqld.sock")+")/")
}

// ready waits as a rollout does.
func (s *supervised) ready(t *testing.T, ctx context.Context) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, filled)
	defer cancel()
	for _, p := range s.pods {
		succeeds(t, p.WaitHTTP(ctx, "http://"+p.http+"/memberz", fleet.StatusOK))
	}
}

func (s *supervised) primary(t *testing.T, ctx context.Context) *pod {
	t.Helper()
	var list api.GroupListAnswer
	succeeds(t, ask(ctx, s.Fleet, &list, "group", "show", "db"))
	return s.pods[list.Groups[0].Writable]
}

func (s *supervised) writesGoOn(t *testing.T, ctx context.Context) {
	t.Helper()
	before, _ := s.work.Acknowledged()
	eventually(t, ctx, filled, "writes", func(context.Context) error {
		if now, _ := s.work.Acknowledged(); now < before+10 {
			return fmt.Errorf("%d were acknowledged, and these failed: %v", now-before, s.work.Failures(s.work.Span()))
		}
		return nil
	})
}

func (p *pod) file(name string) string { return filepath.Join(p.Dir(), "volume", name) }

// processes returns the supervisor's descendants by name, with those that it has not reaped.
func (p *pod) processes() map[string]int {
	found := map[string]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for parents := []int{p.PID()}; len(parents) > 0; parents = parents[1:] {
		for _, file := range files {
			line, _ := os.ReadFile(file) // a process that has ended has no fields
			if fields := strings.Fields(string(line)); len(fields) > 3 && fields[3] == strconv.Itoa(parents[0]) {
				pid, _ := strconv.Atoi(fields[0])
				if name := strings.Trim(fields[1], "()"); found[name] == 0 { // the agent runs short-lived programs of the same names
					found[name] = pid
				}
				parents = append(parents, pid)
			}
		}
	}
	return found
}

// kill kills only the supervisor, and wants all of its descendants to end.
func (p *pod) kill(t *testing.T) {
	t.Helper()
	descendants := p.processes()
	succeeds(t, p.Kill())
	eventually(t, context.Background(), settled, "the end of "+p.Name(), func(context.Context) error {
		for name, pid := range descendants {
			if state, err := testkit.ProcessState(pid); err == nil && !slices.Contains([]byte("ZX"), state) {
				return errors.New(name + " outlives its supervisor")
			}
		}
		return nil
	})
}
