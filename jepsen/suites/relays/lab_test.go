package relays

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// The hosts of a lab.
const (
	k1 = iota
	k2
	k3
	n1
	n2
	n3
	office
	plant
	hostCount
)

var (
	hostNames = []string{"k1", "k2", "k3", "n1", "n2", "n3", "office", "plant"}
	keepers   = []int{k1, k2, k3}
	nodes     = []int{n1, n2, n3}

	serial atomic.Int32
)

// lab is an installation as one test or subtest sees it.
type lab struct {
	*testing.T
	*site
}

// site is what a test shares with its subtests.
type site struct {
	fleet            *fleet.Fleet
	bin              string
	daemons          [plant + 1]*fleet.Daemon // by host; the office has none
	operator         *transport.Client
	listener, target *client  // set by startClients
	secrets          []string // must appear in no log and in no keeper's files
}

// newLab starts the keepers and the nodes.
func newLab(t *testing.T) lab { return newLabWith(t, fleet.Options{}) }

// newShapedLab is newLab on a network that can delay packets.
func newShapedLab(t *testing.T) lab { return newLabWith(t, fleet.Options{Shaped: true}) }

func newLabWith(t *testing.T, opts fleet.Options) lab {
	opts.Hosts, opts.Cost = hostCount, fleet.Light
	if *long { // the long form asserts latencies
		opts.Cost = fleet.Machine
	} else {
		t.Parallel()
	}
	l := lab{t, &site{fleet: fleet.ForTest(t, opts)}}
	t.Cleanup(l.checkFiles)
	var err error
	l.bin, err = l.fleet.BinDir(t.Context())
	l.must(err)
	var configs []fleet.KeeperConfig
	for _, host := range keepers {
		configs = append(configs, fleet.KeeperConfig{Process: l.process(host)})
	}
	quorum, err := l.fleet.NewKeepers(t.Context(), configs...)
	l.must(err)
	for host, keeper := range quorum {
		l.daemons[host] = keeper.Daemon
	}
	l.must(fleet.StartAll(t.Context(), quorum...))
	for _, host := range nodes {
		l.startNode(host, fleet.ProxyConfig{Name: hostNames[host], Process: l.process(host)})
	}
	l.ready(k1, k2, k3, n1, n2, n3)
	l.operator, err = l.fleet.NewClient(transport.ClientConfig{Hello: api.HelloRequest{Role: api.RoleOperator, ID: "relays"}})
	l.must(err)
	t.Cleanup(func() { l.must(l.operator.Close()) })
	return l
}

// process describes a daemon on a host. Its Start does not wait: see ready.
func (l lab) process(host int) fleet.Process {
	return fleet.Process{Host: l.fleet.Host(host), Ready: fleet.AtOnce, KillOnClose: true}
}

func (l lab) startNode(host int, cfg fleet.ProxyConfig) {
	l.Helper()
	cfg.Frames = true
	node, err := l.fleet.StartProxy(l.Context(), cfg)
	l.must(err)
	l.daemons[host] = node.Daemon
}

// checkFiles looks for crashes and secrets. After a failure it shows the end of each log.
func (l lab) checkFiles() {
	logs, err := filepath.Glob(l.path("*.log"))
	l.must(err)
	allowed, err := check.Allow(`\[ERROR\] +\S*raft`, agentGivesUp) // Raft reports each peer that a fault takes away
	l.must(err)
	if err := check.LogScan(allowed, logs...).Err(); err != nil {
		l.Error(err)
	}
	if len(l.secrets) > 0 {
		found, err := l.fleet.RunInput(context.Background(), strings.Join(l.secrets, "\n"), "grep", append([]string{"-rlFf-", "k1"}, logs...)...)
		if err != nil || found.Code != 1 {
			l.Errorf("the search for secrets in clear: %+v, %v", found, err)
		}
	}
	if l.Failed() {
		tails, err := l.fleet.Run(context.Background(), "sh", "-c", "tail -n 8 n[123]*.log office*.log plant*.log")
		l.must(err)
		l.Log(tails.Stdout)
	}
}

func (l lab) must(err error) {
	l.Helper()
	must(l.T, err)
}

func (l lab) run(name string, test func(lab)) {
	l.Run(name, func(t *testing.T) { test(lab{t, l.site}) })
}

func (l lab) at(host, port int) string { return l.fleet.Host(host).Addr(port) }

func (l lab) path(parts ...string) string {
	return filepath.Join(l.fleet.Dir(), filepath.Join(parts...))
}

func unique(prefix string) string { return fmt.Sprint(prefix, "-", serial.Add(1)) }

// newPort returns an unused port below the kernel's ephemeral range.
func newPort() int { return 10000 + int(serial.Add(1)) }

// write replaces a file atomically and returns its path.
func (l lab) write(name, text string) string {
	l.must(os.WriteFile(l.path(name+".new"), []byte(text), 0o600))
	l.must(os.Rename(l.path(name+".new"), l.path(name)))
	return l.path(name)
}

// ref stores a secret as an editor would, and returns its reference.
func (l lab) ref(name, secret string) string {
	l.secrets = append(l.secrets, secret)
	return "${file:" + l.write(name, secret+"\n") + "}"
}

func (l lab) randomRef() string { return l.ref(unique("secret"), rand.Text()) }

// start runs a program on a host until the lab ends.
func (l lab) start(host int, name, program string, args ...string) *fleet.Proc {
	l.Helper()
	p, err := l.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: program, Args: args, NetNS: l.fleet.Host(host).Namespace(), KillOnClose: true, StopTimeout: patience,
	})
	l.must(err)
	l.must(p.Launch())
	return p
}

// restart kills a daemon and starts it with further flags.
func (l lab) restart(host int, flags ...string) {
	l.Helper()
	l.must(l.daemons[host].Kill())
	l.must(l.daemons[host].Launch(flags...))
	l.ready(host)
}

func (l lab) ready(hosts ...int) {
	l.Helper()
	for _, host := range hosts {
		l.must(l.daemons[host].WaitHTTP(l.within(patience), l.daemons[host].URL("/readyz"), fleet.StatusOK))
	}
}

func (l lab) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(l.Context(), d)
	l.Cleanup(cancel)
	return ctx
}

// logged waits for a text in a process's log.
func (l lab) logged(p *fleet.Proc, text string) {
	l.Helper()
	await(l.T, func() error {
		return expect(strings.Contains(p.LogTail(500), text), "%s has not logged %q:\n%s", p.Name(), text, p.LogTail(5))
	})
}

func (l lab) exec(program string, args ...string) (string, error) {
	res, err := l.fleet.Run(l.within(4*patience), program, args...)
	if err == nil && res.Code != 0 {
		err = fmt.Errorf("%s %q: exit %d: %s%s", filepath.Base(program), args, res.Code, res.Stdout, res.Stderr)
	}
	return strings.TrimSpace(res.Stdout), err
}

// sh runs a script as the visitor, in the lab's directory.
func (l lab) sh(format string, args ...any) string {
	l.Helper()
	out, err := l.exec("bash", "-eo", "pipefail", "-c", fmt.Sprintf(format, args...))
	l.must(err)
	return out
}

// shAt runs a script on a host.
func (l lab) shAt(host int, script string) {
	l.Helper()
	_, err := l.exec("nsenter", "--net="+l.fleet.Host(host).Namespace(), "sh", "-ec", script)
	l.must(err)
}

func (l lab) equal(what, got, want string) {
	l.Helper()
	if got != want {
		l.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func (l lab) tryCtl(args ...string) (string, error) {
	out, err := l.fleet.Ctl(l.within(4*patience), append([]string{"-o", "json"}, args...)...)
	return strings.TrimSpace(out), err
}

func (l lab) ctl(args ...string) string {
	l.Helper()
	out, err := l.tryCtl(args...)
	l.must(err)
	return out
}

func decode[T any](l lab, text string) (value T) {
	l.Helper()
	l.must(json.Unmarshal([]byte(text), &value))
	return value
}

// query reads from the leading keeper. Polling with zeroctl would cost a process each time.
func (l lab) query(name string, body, answer any) error {
	ctx, cancel := context.WithTimeout(l.Context(), patience)
	defer cancel()
	return rpc.Call(ctx, l.operator.Query, name, nil, body, answer)
}

// metric sums a daemon's series that start with the name and contain the label.
func (l lab) metric(host int, name, label string) (sum float64) {
	l.Helper()
	_, body, err := fleet.Get(l.Context(), l.daemons[host].URL("/metrics"))
	l.must(err)
	found := false
	for line := range strings.Lines(string(body)) {
		if strings.HasPrefix(line, name) && strings.Contains(line, label) {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			l.must(err)
			sum, found = sum+value, true
		}
	}
	l.must(expect(found, "%s has no metric %s{%s}", hostNames[host], name, label))
	return sum
}
