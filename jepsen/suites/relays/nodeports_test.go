package relays

import (
	"bufio"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// TestWithoutAListeningClient has the target at n2, so that visitors of n1 cross two nodes.
func TestWithoutAListeningClient(t *testing.T) {
	l := newLab(t)
	for _, node := range nodes {
		l.restart(node, "--transfer-ports", "10000-19999")
	}
	l.target = l.launchClient(plant, n2, unique("identity"), "--allow", "127.0.0.1:*")
	l.identify(l.target)
	l.run("a user", userWithoutTransfers)
	l.run("ports", portsOfNodes)
	l.run("rules for visitors", rulesAtNodes)
	l.run("a user's node goes", userMoves)
	l.run("guessing", guessing)
}

// atNodes adds a transfer from a port of the nodes, and waits until every node listens.
func (l lab) atNodes(port, target int, flags ...string) (name string) {
	l.Helper()
	name = l.addTransfer(append(flags, "--port", strconv.Itoa(port), "--target", loopback(target))...)
	for _, node := range nodes {
		l.listed(l.at(node, port))
	}
	return name
}

func (l lab) listed(text string) {
	l.Helper()
	await(l.T, func() error {
		list := l.ctl("transfer", "list")
		return expect(strings.Contains(list, text), "the list lacks %q: %s", text, list)
	})
}

func (l lab) connectArgs(node int, code, target string) []string {
	return []string{"tunnel", "connect", l.target.TunnelID, "--node", l.at(node, fleet.FramePort), "--auth-code-ref", code, "--target", target}
}

// connect sends a line through `zeroctl tunnel connect`, which can reach no keeper.
func (l lab) connect(node int, code, target string) (string, error) {
	args := append([]string{"-c", `echo hello | "$@" --keepers 127.0.0.1:1`, "sh", filepath.Join(l.bin, "zeroctl")}, l.connectArgs(node, code, target)...)
	return l.exec("sh", args...)
}

func (l lab) connectFails(code, target, reason string) {
	l.Helper()
	_, err := l.connect(n1, code, target)
	l.must(expect(err != nil && strings.Contains(err.Error(), reason), "want a refusal with %q, got %v", reason, err))
}

func (l lab) code() string { return l.ref("code", l.target.AuthCode) }

// connectListens starts `zeroctl tunnel connect --listen`.
func (l lab) connectListens(node, target int) door {
	l.Helper()
	address := loopback(newPort())
	args := append(l.connectArgs(node, l.code(), loopback(target)), "--listen", address)
	l.logged(l.start(fault.Driver, unique("connect"), filepath.Join(l.bin, "zeroctl"), args...), "listening on")
	return door{address: address}
}

func userWithoutTransfers(l lab) {
	echo := loopback(l.echo())
	for _, node := range nodes {
		out, err := l.connect(node, l.code(), echo)
		l.must(err)
		l.equal("the echo after the half-close", out, "hello")
	}
	l.connectFails(l.code(), l.at(plant, 22), "allow-list")
	l.logged(l.daemons[n1].Proc, "transfer=user:"+l.target.ClientID)
}

func portsOfNodes(l lab) {
	port := newPort()
	name := l.atNodes(port, l.echo())
	l.atNodes(port, l.echoUDP(), "--type", "udp")
	for _, node := range nodes {
		l.must(door{address: l.at(node, port)}.ping(l.Context()))
		flow := l.udp(l.at(node, port))
		await(l.T, func() error { return datagram(flow, 1200, time.Second) })
	}
	running := l.hold(door{address: l.at(n1, port)})
	l.logged(l.daemons[n1].Proc, running.LocalAddr().String())
	l.ctl("transfer", "delete", name)
	l.must(isReset(running))
	await(l.T, func() error {
		c, err := door{address: l.at(n1, port)}.open(l.Context())
		return expect(err != nil, "the port is still open for %v", c)
	})

	add := func(port int) { // exits with an error if a node reports the problem in time
		_, _ = l.tryCtl("transfer", "add", unique("transfer"), "--tunnel", l.target.TunnelID, "--auth-code-ref", l.code(),
			"--port", strconv.Itoa(port), "--target", loopback(1))
	}
	add(20000)
	l.listed("--transfer-ports lacks port 20000")
	port = newPort()
	busy := l.listen(n3, port)
	add(port)
	l.listed("address already in use")
	l.must(busy.Close())
	l.listed(l.at(n3, port))
}

func rulesAtNodes(l lab) {
	port, target := newPort(), l.echo()
	l.atNodes(port, target, "--allow-from", "192.0.2.0/24")
	l.must(l.refused(door{address: l.at(n1, port)}))
	l.connectFails(l.code(), loopback(target), "admits no visitor")
	l.connectFails(l.code(), fmt.Sprint("localhost:", target), "name its target")

	port, target = newPort(), l.echo()
	visitor := l.fleet.Net().Addr(fault.Driver).String()
	l.atNodes(port, target, "--allow-from", visitor, "--proxy-protocol", "1")
	c := l.open(door{address: l.at(n1, port)})
	header, err := bufio.NewReader(c).ReadString('\n')
	l.must(err)
	l.equal("the header", header, fmt.Sprintf("PROXY TCP4 %s %s %d %d\r\n", visitor, l.fleet.Host(n1).IP(), c.LocalAddr().(*net.TCPAddr).Port, port))
	out, err := l.connect(n1, l.code(), loopback(target))
	l.must(err)
	l.must(expect(strings.HasPrefix(out, "PROXY TCP4 "+visitor+" ") && strings.HasSuffix(out, "\r\nhello"), "a user's target got %q", out))
}

func userMoves(l lab) {
	d := l.connectListens(n3, l.echo())
	l.must(d.ping(l.Context()))
	l.must(l.daemons[n3].Kill())
	l.recovers(d)
	l.restart(n3, "--connect-from", "none")
	_, err := l.connect(n3, l.code(), loopback(1))
	l.must(expect(err != nil && strings.Contains(err.Error(), "--connect-from"), "a node without users answers %v", err))
}

func guessing(l lab) {
	target := l.echo()
	admitted := l.connectListens(n1, target)
	for range 5 {
		l.connectFails(l.randomRef(), loopback(target), "auth code is wrong")
	}
	l.connectFails(l.code(), loopback(target), "locked")
	running := l.hold(admitted)
	l.target.ExpectEnd()
	l.ctl("client", "delete", l.target.ClientID)
	l.must(isReset(running))
}
