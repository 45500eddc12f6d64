package relays

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/jepsen/bench/gauge"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// settling outlasts a client's probes after its last stream.
const settling = 12 * time.Second

// An idle client pings seldom, so its standby's node must tell it of the loss.
func TestIdleClientsLoseTheirNode(t *testing.T) {
	onlyLong(t)
	l := newLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	for _, fault := range []struct {
		name   string
		strike nemesis
		limit  time.Duration
	}{{"killed", kill, time.Second}, {"frozen", freeze, 5 * time.Second}} {
		time.Sleep(settling)
		node := l.nodeOf(l.target)
		heal := fault.strike(l, node)
		promised(t, "new connections after the idle target's node was "+fault.name, l.recovers(d), fault.limit)
		heal()
		l.awaitStatus(node, api.NodeOnline)
	}
}

// The office only listens. The plant both listens and is a target, which takes the most connections. Both have a standby.
func TestIdleClientTraffic(t *testing.T) {
	onlyLong(t)
	const window = 154 * time.Second // whole periods of the pings and of TCP's keep-alive, near enough
	l := newLab(t).startClients()
	l.transfer(l.echo())
	l.addTransfer("--client", l.target.ClientID, "--listen", loopback(newPort()), "--target", loopback(l.echo()))
	clients := []*client{l.listener, l.target}
	var before []float64
	for _, c := range clients {
		l.logged(c.Proc, `"standby"`)
	}
	time.Sleep(settling)
	for _, c := range clients {
		before = append(before, l.wireBytes(c))
	}
	time.Sleep(window)
	for i, c := range clients {
		daily := (l.wireBytes(c) - before[i]) * float64(24*time.Hour) / float64(window) / 1e6
		t.Logf("%s: %.1f MB a day", c.Name(), daily)
		if daily <= 0 || daily > 6 || len(c.events("online")) != 1 {
			t.Errorf("%s: want at most 6 MB and one login, not %d", c.Name(), len(c.events("online")))
		}
	}
}

// wireBytes counts the Ethernet frames of a client's host, in both directions.
func (l lab) wireBytes(c *client) float64 {
	l.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", c.PID()))
	l.must(err)
	_, row, found := strings.Cut(string(text), "eth0:")
	l.must(expect(found, "no eth0 in %s", text))
	fields := strings.Fields(row)
	received, err1 := strconv.ParseFloat(fields[0], 64)
	sent, err2 := strconv.ParseFloat(fields[8], 64)
	l.must(errors.Join(err1, err2))
	return received + sent
}

// All clients log in at one node. Each is the target of a transfer, and keeps a standby at another node.
func TestIdleCrowd(t *testing.T) {
	onlyLong(t)
	const processes, window = 5, 44 * time.Second
	const all = processes * crowdSize
	l := newLab(t)
	l.restart(n1, "--register-rate", strconv.Itoa(2*all))
	self, err := os.Executable()
	l.must(err)
	session := l.operator.NewSession()
	for p := range processes {
		dir := l.path(unique("crowd"))
		crowd := l.start(plant, filepath.Base(dir), self, crowdCommand, dir, l.at(n1, fleet.FramePort))
		for i := range crowdSize {
			var id tunnel.Identity
			await(t, func() (err error) {
				if id, err = tunnel.ReadIdentity(filepath.Join(dir, strconv.Itoa(i))); err != nil {
					err = fmt.Errorf("%w\n%s", err, crowd.LogTail(5))
				}
				return err
			})
			name := fmt.Sprintf("t%d-%d", p, i)
			l.must(rpc.Call(l.Context(), session.Do, api.TransferAdd, nil, api.TransferAddRequest{AuthCodeDigest: api.Digest(id.AuthCode), TransferSpec: api.TransferSpec{
				ID: name, Kind: api.TransferHTTP, ListenAddr: name + ".test", TargetTunnelID: id.TunnelID, TargetAddr: loopback(80),
			}}, nil))
		}
	}
	pid := l.daemons[n1].PID()
	connected := func() error { // each client has a command tunnel and two warm connections
		files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
		clients := l.metric(n1, "zero_node_clients", "")
		return errors.Join(err, expect(clients == all && len(files) >= 3*all, "the node has %v clients and %d descriptors", clients, len(files)))
	}
	await(t, connected)
	time.Sleep(settling)
	before, err := gauge.ProcessorTime(pid)
	l.must(err)
	began := time.Now()
	time.Sleep(window)
	after, err := gauge.ProcessorTime(pid)
	share := float64(after-before) / float64(time.Since(began))
	l.must(errors.Join(err, connected()))
	memory, err := gauge.Memory(pid)
	l.must(err)
	t.Logf("%d idle clients: %.3f cores, %.0f MiB", all, share, memory)
	if share > 0.2 {
		t.Error("want at most a fifth of a core")
	}
}

// The test's own program runs the clients, a crowd in each process, because of the limit of open files.
const (
	crowdCommand = "crowd"
	crowdSize    = 1000
)

// runCrowd starts a few clients at a time, and returns the first error.
func runCrowd(dir, node string) error {
	arriving, failed := make(chan struct{}, 8), make(chan error, crowdSize)
	for i := range crowdSize {
		arrived := sync.OnceFunc(func() { <-arriving })
		client, err := tunnel.New(tunnel.Options{Dir: filepath.Join(dir, strconv.Itoa(i)), Nodes: []string{node}, OnEvent: func(e tunnel.Event) {
			if e.Kind == tunnel.Online {
				arrived()
			}
		}})
		if err != nil {
			return err
		}
		select {
		case arriving <- struct{}{}:
			go func() { failed <- client.Run(context.Background()) }()
		case err := <-failed:
			return err
		}
	}
	return <-failed
}
