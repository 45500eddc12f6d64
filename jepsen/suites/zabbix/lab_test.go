package zabbix

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// The keepers are the hosts 0 to 2.
const branch = 3

// zabbixPort can be fixed, because each host has its own namespace.
const zabbixPort = 10051

type lab struct {
	*testing.T
	fleet    *fleet.Fleet
	programs release
	keepers  []*fleet.Keeper
	trapped  int // values handed to the proxy
}

// newLab makes the hosts and starts nothing.
func newLab(t *testing.T) *lab { return newLabOf(t, zabbix60(t)) }

func newLabOf(t *testing.T, programs release) *lab { return newLabAt(t, programs, fleet.Idle) }

func newLabAt(t *testing.T, programs release, cost fleet.Cost) *lab {
	t.Parallel()
	l := &lab{T: t, fleet: fleet.ForTest(t, fleet.Options{Cost: cost, Hosts: branch + 1}), programs: programs}
	t.Cleanup(l.checkLogs)
	return l
}

// checkLogs looks for crashes and rejected configurations. After a failure it shows the end of each log.
func (l *lab) checkLogs() {
	logs, err := filepath.Glob(l.path("k?.log"))
	l.must(err)
	allowed, err := check.Allow(`\[ERROR\] +\S*raft`) // Raft reports each peer that a fault takes away
	l.must(err)
	if err := check.LogScan(allowed, logs...).Err(); err != nil {
		l.Error(err)
	}
	l.absent("failed to update local proxy configuration", "*.log") // the protocol does not report this to the keepers
	l.absent("cannot process received configuration", "*.log")
	if l.Failed() {
		l.Log(l.run("", "sh", "-c", "tail -n 8 *.log").Stdout)
	}
}

// absent checks that no file below a shell pattern contains the text.
func (l *lab) absent(text, pattern string) {
	l.Helper()
	if res := l.run(text, "sh", "-c", "grep -rFf- "+pattern); res.Code != 1 {
		l.Errorf("the search for %q: %+v", text, res)
	}
}

func (l *lab) must(err error) {
	l.Helper()
	must(l.T, err)
}

func (l *lab) ip(host int) string       { return l.fleet.Host(host).IP() }
func (l *lab) at(host, port int) string { return l.fleet.Host(host).Addr(port) }
func (l *lab) path(name string) string  { return filepath.Join(l.fleet.Dir(), name) }

// addresses lists a port of all keepers, starting at the given keeper.
func (l *lab) addresses(first, port int, separator string) string {
	return l.at(first, port) + separator + l.at((first+1)%3, port) + separator + l.at((first+2)%3, port)
}

func (l *lab) write(name, text string) string {
	l.must(os.MkdirAll(filepath.Dir(l.path(name)), 0o700))
	l.must(os.WriteFile(l.path(name), []byte(text), 0o600))
	return l.path(name)
}

// start runs a program on a host until the lab ends.
func (l *lab) start(host int, name, program string, args ...string) *fleet.Proc {
	l.Helper()
	p, err := l.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: program, Args: args, NetNS: l.fleet.Host(host).Namespace(), KillOnClose: true, StopTimeout: patience,
	})
	l.must(err)
	l.must(p.Launch())
	return p
}

func (l *lab) startKeepers(flags ...string) {
	l.Helper()
	var configs []fleet.KeeperConfig
	for k := range branch {
		configs = append(configs, fleet.KeeperConfig{Process: fleet.Process{Host: l.fleet.Host(k), KillOnClose: true}, Args: flags})
	}
	var err error
	l.keepers, err = l.fleet.NewKeepers(l.Context(), configs...)
	l.must(err)
	l.must(fleet.StartAll(l.Context(), l.keepers...))
	l.must(l.fleet.AllowPlain(l.Context())) // Zabbix's programs call the keepers' port
	l.caughtUp()
}

func (l *lab) leader() int {
	l.Helper()
	leader, err := l.fleet.Leader(l.Context())
	l.must(err)
	return slices.Index(l.keepers, leader)
}

// isolate cuts a keeper off from the other keepers. The branch still reaches that keeper.
func (l *lab) isolate(k int) {
	rules := map[fault.Pair]fault.Rule{}
	for _, other := range []int{(k + 1) % 3, (k + 2) % 3} {
		rules[fault.Pair{From: k, To: other}] = fault.Rule{Cut: true}
		rules[fault.Pair{From: other, To: k}] = fault.Rule{Cut: true}
	}
	l.must(l.fleet.Net().Set(rules))
}

// logged waits for a text in a process's log.
func (l *lab) logged(p *fleet.Proc, text string) {
	l.Helper()
	await(l.T, func() error {
		return expect(strings.Contains(p.LogTail(500), text), "%s has not logged %q", p.Name(), text)
	})
}

func (l *lab) run(input, program string, args ...string) fleet.Result {
	l.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience) // cleanups run programs too
	defer cancel()
	res, err := l.fleet.RunInput(ctx, input, program, args...)
	l.must(err)
	return res
}

// exits checks an exit code, and returns the output.
func (l *lab) exits(code int, res fleet.Result) string {
	l.Helper()
	l.must(expect(res.Code == code, "want exit %d, got %+v", code, res))
	return res.Stdout
}

// tryMonitor runs zeroctl monitor.
func (l *lab) tryMonitor(args ...string) fleet.Result {
	l.Helper()
	res, err := l.fleet.Zeroctl(l.Context(), append([]string{"monitor"}, args...)...)
	l.must(err)
	return res
}

func (l *lab) monitor(args ...string) string {
	l.Helper()
	return l.exits(0, l.tryMonitor(args...))
}

// shows repeats a command of zeroctl monitor until the command succeeds and its JSON satisfies cond.
func shows[T any](l *lab, cond func(T) error, args ...string) {
	l.Helper()
	await(l.T, func() error {
		res := l.tryMonitor(append(args, "-o", "json")...)
		if res.Code != 0 {
			return fmt.Errorf("%q: exit %d: %s%.500s", args, res.Code, res.Stderr, res.Stdout)
		}
		var answer T
		l.must(json.Unmarshal([]byte(res.Stdout), &answer))
		return cond(answer)
	})
}

func (l *lab) lists(command string, cond func(api.MonitorListAnswer) bool) {
	l.Helper()
	shows(l, func(a api.MonitorListAnswer) error { return expect(cond(a), "%s: %+v", command, a) }, strings.Fields(command)...)
}

// caughtUp waits until every keeper has the whole history.
func (l *lab) caughtUp() {
	l.Helper()
	shows(l, func(a api.HistoryStatusAnswer) error { return expect(len(a.Keepers) == 3, "status: %+v", a) }, "status")
}
