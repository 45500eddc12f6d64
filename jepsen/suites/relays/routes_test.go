package relays

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// A route makes a port of the plant reachable, and returns the address for visitors.
type route func(l lab, port int) string

var routes = map[string]route{
	"service": func(l lab, port int) string { return l.dialer(l.service(port), n1) },
	"tunnel":  func(l lab, port int) string { return l.transfer(port) },
	"plain":   func(l lab, port int) string { return l.transfer(port, "--plain") },
}

// service is a service's name with one of its tokens.
type service struct{ Service, Token, TokenID string }

// service creates a service for a port of the plant.
func (l lab) service(port int, flags ...string) service {
	l.Helper()
	return l.put(append(flags, "--host", l.at(plant, port))...)
}

func (l lab) put(flags ...string) service {
	l.Helper()
	return decode[service](l, l.ctl(append([]string{"service", "put", unique("service")}, flags...)...))
}

// dialer starts `zeroctl service dial` and returns its address. The token's file has the service's name.
func (l lab) dialer(s service, node int, flags ...string) string {
	l.Helper()
	address := loopback(newPort())
	l.logged(l.start(fault.Driver, unique("dial"), filepath.Join(l.bin, "zeroctl"), append([]string{
		"service", "dial", s.Service, "--proxy", l.at(node, fleet.FramePort), "--token-ref", l.ref(s.Service, s.Token), "--listen", address,
	}, flags...)...), "listening on")
	return address
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// client is a `zeroctl tunnel run` or a zeroagent.
type client struct {
	*fleet.Proc
	tunnel.Identity
	dir string
}

// event is a line of a client's output.
type event struct{ Event, NodeID, Address string }

// startClients starts the listener at n1 and the target at n2.
func (l lab) startClients() lab {
	l.Helper()
	l.listener = l.launchClient(office, n1, unique("identity"), "--allow-listen", l.fleet.Net().Addr(office).String())
	l.target = l.launchClient(plant, n2, unique("identity"), "--allow", "127.0.0.1:*")
	l.identify(l.listener)
	l.identify(l.target)
	l.must(expect(l.nodeOf(l.listener) != l.nodeOf(l.target), "both clients chose the same node"))
	return l
}

func (l lab) launchClient(host, node int, dir string, flags ...string) *client {
	return &client{dir: dir, Proc: l.start(host, unique(hostNames[host]), filepath.Join(l.bin, "zeroctl"),
		append([]string{"-o", "json", "tunnel", "run", "--node", l.at(node, fleet.FramePort), "--dir", l.path(dir)}, flags...)...)}
}

// identify waits for a client's first login and reads its file.
func (l lab) identify(c *client) {
	l.Helper()
	await(l.T, func() error {
		return expect(len(c.events("online")) > 0 || strings.Contains(c.LogTail(500), "online at node"), "%s has no login:\n%s", c.Name(), c.LogTail(5))
	})
	text, err := os.ReadFile(l.path(c.dir, "client.json"))
	l.must(err)
	c.Identity = decode[tunnel.Identity](l, string(text))
	l.secrets = append(l.secrets, c.Token, c.AuthCode)
}

// events returns the client's events of one kind, oldest first.
func (c *client) events(kind string) (events []event) {
	for line := range strings.Lines(c.LogTail(1000)) {
		var e event
		if json.Unmarshal([]byte(line), &e) == nil && e.Event == kind {
			events = append(events, e)
		}
	}
	return events
}

func (l lab) show(clientID string) (row api.TunnelClient, err error) {
	err = l.query(api.TunnelClientShow, api.TunnelClientRequest{Client: clientID}, &row)
	return row, err
}

// nodeOf waits until a client is online, and returns its node.
func (l lab) nodeOf(c *client) (node int) {
	l.Helper()
	await(l.T, func() error {
		row, err := l.show(c.ClientID)
		if row.Login != nil {
			node = slices.Index(hostNames, row.Login.NodeID)
		}
		return expect(row.Login != nil, "%s is offline: %v", c.Name(), err)
	})
	return node
}

// addTransfer adds a transfer that ends at the lab's target, and returns its name.
func (l lab) addTransfer(flags ...string) string {
	l.Helper()
	name := unique("transfer")
	l.ctl(append([]string{"transfer", "add", name, "--tunnel", l.target.TunnelID, "--auth-code-ref", l.ref("code", l.target.AuthCode)}, flags...)...)
	return name
}

// addFailingTransfer is addTransfer for a transfer that cannot work. It waits until status has the finding and the reason.
func (l lab) addFailingTransfer(finding, reason string, flags ...string) string {
	l.Helper()
	name := unique("transfer")
	out, err := l.tryCtl(append([]string{"transfer", "add", name, "--tunnel", l.target.TunnelID, "--auth-code-ref", l.ref("code", l.target.AuthCode)}, flags...)...)
	refused := err != nil && strings.Contains(err.Error(), "exit 5") && strings.Contains(out, reason)
	late := err == nil && strings.Contains(out, api.ListenerUnknown) // on a stalled machine
	l.must(expect(refused || late, "transfer add has said %s, %v", out, err))
	await(l.T, func() error {
		out, _ := l.tryCtl("status")
		return expect(strings.Contains(out, finding) && strings.Contains(out, reason), "status lacks %q: %s", reason, out)
	})
	return name
}

// listenAt adds a transfer from the office, and waits until the client listens.
func (l lab) listenAt(port int, flags ...string) string {
	l.Helper()
	address, before := l.at(office, port), len(l.listener.events("listening"))
	l.addTransfer(append(flags, "--client", l.listener.ClientID, "--listen", address)...)
	await(l.T, func() error {
		return expect(len(l.listener.events("listening")) > before, "no listener at %s", address)
	})
	return address
}

// transfer connects a new port of the office with a port of the plant.
func (l lab) transfer(port int, flags ...string) string {
	l.Helper()
	return l.listenAt(newPort(), append(flags, "--target", loopback(port))...)
}
