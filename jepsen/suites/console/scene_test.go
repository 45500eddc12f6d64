package console

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

const token = "the-token-of-an-operator-in-a-test"

// scene is a closed fleet with backups, monitoring and a tunnel, and a console below a path prefix.
type scene struct {
	*stage.Stage
	whole   *testing.T // outlives the acts
	browser context.Context
	console *fleet.Proc
	base    string
	storage string
	work    *load.Load
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ctl(t *testing.T, f *fleet.Fleet, args ...string) string {
	t.Helper()
	out, err := f.Ctl(t.Context(), args...)
	must(t, err)
	return out
}

// ctlJSON decodes what zeroctl prints, whatever its exit code.
func ctlJSON[T any](t *testing.T, f *fleet.Fleet, args ...string) (answer T) {
	t.Helper()
	result, err := f.Zeroctl(t.Context(), append(args, "-o", "json")...)
	must(t, err)
	if err := json.Unmarshal([]byte(result.Stdout), &answer); err != nil {
		t.Fatalf("zeroctl %v: %v: %+v", args, err, result)
	}
	return answer
}

// startCtl starts a zeroctl that goes on running, and waits until it has printed a phrase.
func startCtl(t *testing.T, f *fleet.Fleet, name, phrase string, args ...string) *fleet.Proc {
	t.Helper()
	bin, err := f.BinDir(t.Context())
	must(t, err)
	p, err := f.NewProc(fleet.ProcConfig{Name: name, Path: filepath.Join(bin, "zeroctl"), Args: append(args, "--keepers", f.KeeperAddrs())})
	must(t, err)
	must(t, p.Start(t.Context()))
	patience.Await(t, name+" prints "+phrase, func(context.Context) error {
		if log := p.LogTail(20); !strings.Contains(log, phrase) {
			return fmt.Errorf("its log: %s", log)
		}
		return nil
	})
	return p
}

func newScene(t *testing.T) *scene {
	ctx := t.Context()
	reserve(t)
	s := &scene{whole: t, browser: startBrowser(t)}
	f := fleet.ForTest(t, fleet.Options{Trust: api.TrustClosed})
	hooks := filepath.Join(f.Dir(), "hooks.yaml")
	must(t, os.WriteFile(hooks, []byte("hooks:\n  - name: pager\n    on: [switch/after]\n    program: [/bin/true]\n"), 0o600))
	var err error
	s.Stage, err = stage.Set(ctx, f, stage.Config{
		Switch: []string{"auto_failover: false"}, Drain: 7 * time.Second, KeeperArgs: []string{"--monitor-feed", "1s", "--hooks", hooks},
		HostNames: true,
	})
	must(t, err)
	s.startConsole(t)
	s.equipAgents(t)
	s.addTunnel(t)
	return s
}

// startConsole gives the console a viewer's identity, and the operator one of her own.
func (s *scene) startConsole(t *testing.T) {
	f := s.Fleet
	own, hers, logins := filepath.Join(f.Dir(), "console.pem"), filepath.Join(f.Dir(), "oncall.pem"), filepath.Join(f.Dir(), "logins.yaml")
	ctl(t, f, "trust", "issue", "viewer", "console", "--out", own)
	ctl(t, f, "trust", "issue", "operator", "oncall", "--out", hers)
	reference, err := f.Secret("token", token)
	must(t, err)
	must(t, os.WriteFile(logins, fmt.Appendf(nil, "- name: oncall\n  role: operator\n  token: %s\n  identity: %s\n", reference, hers), 0o600))
	s.storage = filepath.Join(f.Dir(), "storage")
	must(t, os.Mkdir(s.storage, 0o700))
	listen, err := f.Listen(fleet.Host{}, 0)
	must(t, err)
	s.base = "http://" + listen + "/ops/zero/"
	s.console = startCtl(t, f, "console", "console: "+s.base,
		"console", "--listen", listen, "--url", s.base, "--logins", logins, "--identity", own, "--storage", s.storage)
}

// equipAgents gives the agents zones and a backup storage. A stage that had the storage would not become healthy before its first backup.
func (s *scene) equipAgents(t *testing.T) {
	for i, agent := range slices.Backward(s.Agents) {
		args := []string{"--zone", "zone-" + "abc"[i:i+1], "--backup-storage", s.storage, "--backup-continuous"}
		if *long && i == 2 {
			args = append(args, "--backup-drill-every", "1m", "--backup-drill-reserve", "1MiB")
		}
		must(t, agent.Restart(t.Context(), args...))
	}
}

// addTunnel adds a node, a client, a transfer to it, and a service.
func (s *scene) addTunnel(t *testing.T) {
	f := s.Fleet
	node, err := stage.StartNode(t.Context(), f, "n1")
	must(t, err)
	dir, join := filepath.Join(f.Dir(), "office-identity"), filepath.Join(f.Dir(), "office.join")
	must(t, f.Token(t.Context(), join, api.RoleTunnel, "office"))
	target := s.Keepers[0].HTTP()
	startCtl(t, f, "office", "online", "tunnel", "run", "--dir", dir, "--name", "office", "--node", node.Addr, "--enrol-key-ref", "${file:"+join+"}", "--allow", target)
	office := ctlJSON[struct{ TunnelID, AuthCode string }](t, f, "tunnel", "show", "--dir", dir)
	code, err := f.Secret("code", office.AuthCode)
	must(t, err)
	listen, err := f.Listen(fleet.Host{}, 0)
	must(t, err)
	ctl(t, f, "transfer", "add", "metrics", "--client", office.TunnelID, "--listen", listen, "--tunnel", office.TunnelID, "--auth-code-ref", code, "--target", target)
	ctl(t, f, "service", "put", "health", "--host", target)
}

// startLoad writes through both proxies until the test stops it.
func (s *scene) startLoad(t *testing.T) {
	var dbs []*sql.DB
	for _, p := range s.Proxies {
		db, err := s.Open(p)
		must(t, err)
		s.whole.Cleanup(func() { _ = db.Close() })
		dbs = append(dbs, db)
	}
	must(t, load.Prepare(t.Context(), dbs[0]))
	s.work = load.Start(s.whole.Context(), load.Config{DBs: dbs, Connections: 2, Every: 40 * time.Millisecond, Timeout: 30 * time.Second})
	s.whole.Cleanup(s.work.Stop)
}

// agrees waits until the console and `zeroctl status` give the same verdict and the same kinds of findings.
func (s *scene) agrees(p *tab, verdict string) {
	p.Helper()
	patience.Await(p.T, "the console agrees with status", func(context.Context) error {
		status := ctlJSON[struct {
			Healthy  bool
			Findings []api.Finding
		}](p.T, s.Fleet, "status", "--timeout", "2s")
		var want []string
		for _, f := range status.Findings {
			want = append(want, f.Kind)
		}
		slices.Sort(want)
		got := eval[[]string](p, `fetch("api/v1/fleet").then(r => r.json()).then(a => [a.state.verdict, ...a.data.findings.map(f => f.kind).sort()])`)
		if got[0] != verdict || status.Healthy != (verdict == "healthy") || !slices.Equal(got[1:], want) {
			return fmt.Errorf("the console has %q, and status has %q; want %s", got, want, verdict)
		}
		return nil
	})
}
