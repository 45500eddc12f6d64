package relays

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

// A nemesis breaks a host and returns the repair.
type nemesis func(l lab, host int) (heal func())

func kill(l lab, host int) func() {
	l.must(l.daemons[host].Kill())
	return func() { l.must(l.daemons[host].Launch()) }
}

func freeze(l lab, host int) func() {
	l.must(l.daemons[host].Pause(l.Context()))
	return func() { l.must(l.daemons[host].Resume()) }
}

// isolate leaves a host only its link to the visitor.
func isolate(l lab, host int) func() { return l.cut(host, k1, k2, k3, n1, n2, n3, office, plant) }

// cut drops the packets between a host and others. The repair waits until the cut has had an effect.
func (l lab) cut(host int, others ...int) (heal func()) {
	before, err := l.fleet.Net().Affected()
	l.must(errors.Join(err, l.fleet.Net().Set(between(host, others, fault.Rule{Cut: true}))))
	return func() {
		await(l.T, func() error {
			after, err := l.fleet.Net().Affected()
			return errors.Join(err, expect(after > before, "the cut has dropped no packet"))
		})
		l.must(l.fleet.Net().Set(nil))
	}
}

func between(host int, others []int, rule fault.Rule) map[fault.Pair]fault.Rule {
	rules := make(map[fault.Pair]fault.Rule)
	for _, other := range others {
		if other != host {
			rules[fault.Pair{From: host, To: other}], rules[fault.Pair{From: other, To: host}] = rule, rule
		}
	}
	return rules
}

func (l lab) leader() (leader int) {
	l.Helper()
	await(l.T, func() error {
		leader = slices.IndexFunc(keepers, func(host int) bool {
			status, _, err := fleet.Get(l.Context(), l.daemons[host].URL("/leaderz"))
			return err == nil && status == http.StatusOK
		})
		return expect(leader >= 0, "no keeper leads")
	})
	return keepers[leader]
}

func (l lab) awaitStatus(node int, status string) {
	l.Helper()
	await(l.T, func() error {
		var list api.NodeListAnswer
		err := l.query(api.TunnelNodeList, struct{}{}, &list)
		has := slices.ContainsFunc(list.Nodes, func(n *api.Node) bool { return n.NodeID == hostNames[node] && n.Status == status })
		return errors.Join(err, expect(has, "%s is not %s", hostNames[node], status))
	})
}

// recovers returns the time until a new connection works. Attempts overlap, so that a hanging attempt hides nothing.
// Later connections must work too.
func (l lab) recovers(d door) time.Duration {
	l.Helper()
	ctx, worked := context.WithTimeout(l.Context(), patience)
	defer worked()
	var wg sync.WaitGroup
	start := time.Now()
	// Each waiting attempt costs three handshakes later. On a busy machine, hundreds would cause the next failover.
	for tick := time.Tick(size(500*time.Millisecond, 25*time.Millisecond)); ctx.Err() == nil; {
		wg.Go(func() {
			if d.ping(ctx) == nil {
				worked()
			}
		})
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
	took := time.Since(start)
	wg.Wait()
	l.must(expect(errors.Is(ctx.Err(), context.Canceled), "no connection to %s worked for %v", d.address, patience))
	for range 10 {
		l.must(d.ping(l.Context()))
	}
	return took
}

func TestNodeKilled(t *testing.T) { nodeFails(t, kill, time.Second) }
func TestNodeFrozen(t *testing.T) {
	fleet.Variant(t, "TestNodeKilled")
	nodeFails(t, freeze, 2*time.Second)
}

func TestNodeCutOff(t *testing.T) {
	fleet.Variant(t, "TestNodeKilled")
	nodeFails(t, isolate, 2*time.Second)
}

func TestNodeAndLeaderKilled(t *testing.T) {
	fleet.Variant(t, "TestNodeKilled")
	nodeFails(t, func(l lab, node int) func() {
		leader := l.leader()
		healLeader, healNode := kill(l, leader), kill(l, node)
		return func() { healLeader(); healNode(); l.ready(leader) }
	}, 2*time.Second)
}

// nodeFails breaks the target's node, and then the listener's. The node's return must disturb nothing.
func nodeFails(t *testing.T, strike nemesis, limit time.Duration) {
	l := newLab(t).startClients()
	l.startNginx()
	l.addTransfer("--type", "http", "--host", "a.test", "--target", loopback(80))
	d, flow := door{address: l.transfer(l.echo())}, l.udp(l.transfer(l.echoUDP(), "--type", "udp"))
	for _, c := range slices.Repeat([]*client{l.target, l.listener}, size(1, 2)) {
		l.hold(d)
		l.must(datagram(flow, 16, patience))
		node := l.nodeOf(c)
		heal := strike(l, node)
		promised(t, "new connections after the fault of the node of "+c.Name(), l.recovers(d), limit)
		requests, owner := l.loop(d.ping), l.nodeOf(c)
		promised(t, "then the old UDP socket", await(t, func() error { return datagram(flow, 16, 100*time.Millisecond) }), 5*time.Second)
		if c == l.target { // the listener's node returns before its registration expires
			l.awaitStatus(node, api.NodeLost)
		}
		heal()
		l.awaitStatus(node, api.NodeOnline)
		l.ready(node)
		requests.goOn(size(0, 2*time.Second))
		l.equal("the answer through the returned node", l.sh("%s -H 'Host: a.test' %s/port", curl, l.at(node, fleet.FramePort)), "80")
		requests.stop()
		if now := l.nodeOf(c); *long {
			l.equal("the owner after the node's return", hostNames[now], hostNames[owner])
		} else if now != owner { // only a stall of the machine excuses a move
			l.logged(c.Proc, `"reason":"node `+hostNames[owner])
		}
	}
}

// The node still reaches its clients, but the keepers declare it dead.
func TestNodeLosesTheKeepers(t *testing.T) {
	fleet.Variant(t, "TestKeeperOutage")
	l := newLab(t).startClients()
	d, node := door{address: l.transfer(l.echo())}, l.nodeOf(l.target)
	running, requests := l.hold(d), l.loop(d.ping)
	heal := l.cut(node, keepers...)
	l.awaitStatus(node, api.NodeLost)
	l.must(expect(l.nodeOf(l.target) != node, "a lost node owns the target"))
	requests.goOn(0)
	l.must(echoes(running))
	heal()
	l.awaitStatus(node, api.NodeOnline)
	requests.goOn(0)
	requests.stop()
}

func TestKeeperOutage(t *testing.T) {
	l := newLab(t).startClients()
	port := l.echo()
	tunnel, service := door{address: l.transfer(port)}, l.door(l.service(port), n3)
	first, second := l.hold(tunnel), l.hold(service)
	requests := l.loop(func(ctx context.Context) error { return errors.Join(tunnel.ping(ctx), service.ping(ctx)) })
	outage := size(api.NodeTTL+time.Second, 15*time.Second)
	for _, strike := range size([]nemesis{freeze}, []nemesis{kill, freeze, isolate}) {
		leader := l.leader()
		heal := strike(l, leader)
		requests.goOn(api.NodeTTL + 2*time.Second)
		heal()
		l.ready(keepers...)
	}

	repairs := []func(){kill(l, k1), kill(l, k2)}
	late := l.launchClient(office, n3, "late")
	requests.goOn(outage)
	l.logged(late.Proc, "keeper")
	l.must(expect(len(late.events("online")) == 0, "a client has logged in without a quorum"))
	repairs = append(repairs, kill(l, k3))
	requests.goOn(size(0, outage))
	for _, heal := range repairs {
		heal()
	}
	l.identify(late)
	requests.goOn(size(0, outage))
	requests.stop()
	l.must(errors.Join(echoes(first), echoes(second)))
	l.hold(door{address: l.transfer(port)})
}

// savingServices turns on what setup turns off.
var savingServices = fleet.Options{Flags: fleet.Flags{Proxy: []string{"--saved-services"}}}

func TestProxyRestartsWithoutKeepers(t *testing.T) {
	l := newLabWith(t, savingServices)
	revoked := l.service(l.echo())
	valid := decode[service](l, l.ctl("service", "token", "add", revoked.Service))
	l.ctl("service", "token", "revoke", revoked.Service, revoked.TokenID)
	await(t, func() error {
		_, err := l.exec("grep", "-q", "revoked", l.path("n1", "data", "services.json"))
		return err
	})
	for _, keeper := range keepers {
		kill(l, keeper)
	}
	kill(l, n1)()
	promised(t, "the service after the restart", l.recovers(l.door(valid, n1)), 4*time.Second)
	l.must(l.refused(l.door(revoked, n1)))
}

func TestProxyWithoutSavedServicesMissesNoRevocation(t *testing.T) {
	fleet.Variant(t, "TestProxyRestartsWithoutKeepers")
	l := newLabWith(t, savingServices)
	revoked, saved := l.service(l.echo()), l.path("n1", "data", "services.json")
	valid := decode[service](l, l.ctl("service", "token", "add", revoked.Service))
	await(t, func() error { _, err := l.exec("grep", "-q", revoked.TokenID, saved); return err })
	kill(l, n1)
	l.ctl("service", "token", "revoke", revoked.Service, revoked.TokenID)
	repairs := []func(){kill(l, k1), kill(l, k2), kill(l, k3)}
	l.must(l.daemons[n1].Launch("--saved-services=false"))
	await(t, func() error { _, err := l.exec("test", "!", "-e", saved); return err })
	l.must(l.refused(l.door(revoked, n1)))
	for _, heal := range repairs {
		heal()
	}
	l.recovers(l.door(valid, n1))
	l.must(l.refused(l.door(revoked, n1)))
}

// An upgrade takes each node away in turn, with or without `node drain`. No connection may fail.
func TestDrain(t *testing.T) {
	l := newLab(t).startClients()
	d, pair, sealedPair := door{address: l.transfer(l.echo())}, l.pairs(routes["tunnel"]), l.sealedPairs()
	requests := l.loop(d.ping)
	for round, c := range size([]*client{l.target, l.listener}, []*client{l.target, l.listener, l.target, l.listener}) {
		node, announced := l.nodeOf(c), round%3 == 0
		visitor, server := pair(l)
		sealedVisitor, sealedServer := sealedPair(l)
		if announced {
			l.ctl("node", "drain", hostNames[node])
			l.must(expect(l.nodeOf(c) != node, "the drain has returned before the client moved"))
		}
		process := l.daemons[node].Proc
		process.ExpectEnd()
		l.must(process.Signal(syscall.SIGTERM))
		await(t, func() error { return expect(l.nodeOf(c) != node, "the client stays at a node that stops") })
		await(t, func() error { // new visitors must go elsewhere while the stream runs
			c, err := door{address: l.at(node, fleet.FramePort)}.open(l.Context())
			if err == nil {
				c.Close()
			}
			return expect(errors.Is(err, syscall.ECONNREFUSED), "the frame port is open: %v", err)
		})
		requests.goOn(size(0, 7*time.Second))
		l.must(errors.Join(deliver(visitor, server, 1<<20), deliver(server, visitor, 1<<20)))
		l.must(errors.Join(deliver(sealedVisitor, sealedServer, 1<<20), deliver(sealedServer, sealedVisitor, 1<<20)))
		status, err := process.Wait(l.within(patience))
		l.must(errors.Join(err, expect(status.Code == 0, "the node ended with %v", status)))
		l.awaitStatus(node, api.NodeStopped)
		if announced {
			l.ctl("node", "drain", hostNames[node], "--undo")
		}
		l.restart(node)
	}
	t.Logf("%d requests", len(requests.stop()))
}

// The kernel closes the sockets of a killed process. Their streams must not look complete.
func TestKilledEndsReset(t *testing.T) {
	l := newLab(t).startClients()
	port := newPort()
	ln := l.listen(plant, port)
	l.addTransfer("--type", "http", "--host", "old.test", "--target", loopback(port))
	ends := make(map[string]net.Conn)
	for name, via := range routes {
		visitor, server := l.pairs(via)(l)
		l.must(passes(server, visitor, 1))
		ends[name+" visitor"], ends[name+" server"] = visitor, server
	}
	ends["HTTP/1.0 visitor"] = l.open(door{l.at(n1, fleet.FramePort), []byte("GET / HTTP/1.0\r\nHost: old.test\r\n\r\n")})
	l.must(ln.SetDeadline(time.Now().Add(patience)))
	server, err := ln.Accept()
	l.must(err)
	defer server.Close()

	// No process may live to report another's death.
	l.must(errors.Join(l.listener.Pause(l.Context()), l.target.Pause(l.Context())))
	l.must(errors.Join(l.daemons[n1].Kill(), l.listener.Kill(), l.target.Kill()))
	for name, c := range ends {
		if err := isReset(c); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A stream that a crash cuts must not look complete.
func TestAllNodesKilled(t *testing.T) {
	fleet.Variant(t, "TestKilledEndsReset")
	l := newLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	visitor, server := l.pairs(routes["tunnel"])(l)
	plainVisitor, plainServer := l.pairs(routes["plain"])(l)
	l.must(errors.Join(passes(server, visitor, 1), passes(plainServer, plainVisitor, 1)))
	sealedVisitor, sealedServer := l.sealedPairs()(l)
	kill(l, n3)
	kill(l, n2)
	kill(l, n1)
	l.must(errors.Join(isReset(visitor), isReset(server), isReset(plainVisitor), isReset(plainServer), isReset(sealedVisitor), isReset(sealedServer)))

	// The target reboots meanwhile. Only its file knows the one node that returns.
	l.must(errors.Join(l.target.Kill(), l.target.Launch()))
	early := l.launchClient(office, n3, "early")
	l.logged(early.Proc, "connection refused")
	l.restart(n3)
	l.recovers(d)
	l.identify(early)
}
