package relays

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestClients(t *testing.T) {
	l := newLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	l.run("token rotation", func(l lab) { clientRotation(l, d) })
	l.run("kick", func(l lab) {
		before := len(l.target.events("online"))
		l.ctl("client", "kick", l.target.ClientID)
		await(l.T, func() error {
			return expect(len(l.target.events("online")) > before, "the client has not logged in again")
		})
		l.recovers(d)
	})
	l.run("a cloned host takes over", func(l lab) {
		l.sh("cp -a %s clone", l.target.dir)
		old := l.target
		old.ExpectEnd()
		l.target = l.launchClient(plant, n3, "clone", "--allow", "127.0.0.1:*")
		l.identify(l.target)
		l.givesUp(old, "another process")
		l.recovers(d)
	})
	l.run("delete", func(l lab) {
		running := l.hold(d)
		l.target.ExpectEnd()
		l.ctl("client", "delete", l.target.ClientID)
		l.must(ends(running))
		l.givesUp(l.target, "delete")
	})
	l.run("zeroagent", agentAsClient)
	l.run("enrolment and fingerprints", enrolment)
}

// agentAsClient reaches a database host while its server is down. The agent outlives its deleted client.
func agentAsClient(l lab) {
	password := rand.Text()
	l.secrets = append(l.secrets, password)
	account, replication := l.fleet.Accounts(password)
	agent, err := l.fleet.StartAgent(l.Context(), fleet.AgentConfig{
		Name: "plant-agent", Process: l.process(plant), Address: l.at(plant, fleet.ServerPort), Socket: l.path("none"),
		Account: account, Replication: replication,
		Args: []string{"--name", "db1", "--tunnel-node", l.at(n2, fleet.FramePort), "--tunnel-allow", "127.0.0.1:*"},
	})
	l.must(err)
	l.daemons[plant], l.target = agent.Daemon, &client{dir: "plant-agent/data/tunnel", Proc: agent.Proc}
	online := func(want float64) {
		await(l.T, func() error {
			return expect(l.metric(plant, "zero_agent_tunnel_online", "") == want, "the agent's metric is not %v", want)
		})
	}
	l.identify(l.target)
	online(1)
	l.hold(door{address: l.transfer(l.echo())})
	l.ctl("client", "delete", l.target.ClientID)
	l.logged(l.target.Proc, agentGivesUp)
	online(0)
	l.must(l.target.Stop(l.Context()))
}

const agentGivesUp = "the tunnel client has stopped"

// givesUp waits until a client exits with an error and its reason.
func (l lab) givesUp(c *client, reason string) {
	l.Helper()
	status, err := c.Wait(l.within(patience))
	l.must(errors.Join(err, expect(status.Code > 0 && strings.Contains(c.LogTail(7), reason), "%v, want %q in:\n%s", status, reason, c.LogTail(7))))
}

func clientRotation(l lab, d door) {
	old, running, requests := l.target.Identity, l.hold(d), l.loop(d.ping)
	for range size(2, 20) {
		l.ctl("client", "rotate-token", l.target.ClientID)
		l.ctl("client", "rotate-token", l.listener.ClientID)
		requests.goOn(0)
	}
	requests.stop()
	l.must(echoes(running))
	l.equal("the mode of client.json", l.sh("stat -c %%a %s/client.json", l.target.dir), "600")
	_, err := l.login(l.Context(), l.command(n3), old, "old token")
	l.must(expect(errors.Is(err, api.ErrUnauthenticated), "a login with the replaced token: %v", err))
	l.must(errors.Join(l.target.Kill(), l.target.Launch()))
	l.recovers(d)
	l.identify(l.target)
}

func enrolment(l lab) {
	key := l.randomRef()
	l.restart(n3, "--enrol-key-ref", key, "--register-anybody=false")
	list := decode[api.NodeListAnswer](l, l.ctl("node", "list")).Nodes
	count := func() int { return len(decode[api.TunnelClientListAnswer](l, l.ctl("client", "list")).Clients) }
	before := count()
	for reason, flags := range map[string][]string{
		"enrolment key": {"--enrol-key-ref", l.randomRef()},
		"not trusted":   {"--enrol-key-ref", key, "--fingerprint", list[0].Fingerprint},
	} {
		c := l.launchClient(office, n3, unique("identity"), flags...)
		c.ExpectEnd()
		l.logged(c.Proc, reason)
	}
	l.identify(l.launchClient(office, n3, unique("identity"), "--enrol-key-ref", key, "--fingerprint", list[2].Fingerprint))
	l.must(expect(count() == before+1, "a refused client has registered"))
}

// The target's host disappears without closing its connections.
func TestClientLosesItsNetwork(t *testing.T) {
	fleet.Variant(t, "TestNodeKilled")
	l := newLab(t).startClients()
	d, address := door{address: l.transfer(l.echo())}, l.fleet.Net().Addr(plant)
	renumber := func(l lab) {
		address = address.Next()
		l.shAt(plant, fmt.Sprintf("ip address flush dev eth0; ip address add %s/24 dev eth0", address))
	}
	l.run("an outage", func(l lab) {
		running, heal := l.hold(d), isolate(l, plant)
		if *long {
			l.must(l.refused(d))
		}
		l.logged(l.target.Proc, "[WARN]")
		heal()
		promised(l.T, "new connections", l.recovers(d), 10*time.Second)
		err := echoes(running)
		l.must(expect(err == nil || closed(err), "the old connection hangs: %v", err))
	})
	l.run("a new address", func(l lab) {
		renumber(l)
		promised(l.T, "new connections", l.recovers(d), 10*time.Second)
	})
	l.run("a power cut", func(l lab) {
		renumber(l) // no FIN leaves the old sockets
		l.must(errors.Join(l.target.Kill(), l.target.Launch()))
		promised(l.T, "new connections", l.recovers(d), time.Second)
	})
}

// A distant target on a lossy line must lose no connection.
func TestSlowLink(t *testing.T) {
	onlyLong(t)
	l := newShapedLab(t)
	l.must(l.fleet.Net().Set(between(plant, nodes, fault.Rule{Delay: 150 * time.Millisecond, Loss: 0.02})))
	l.startClients()
	d := door{address: l.transfer(l.echo())}
	running, requests := l.hold(d), l.loop(d.ping)
	requests.goOn(20 * time.Second)
	times := requests.stop()
	l.must(echoes(running))
	t.Logf("%d requests, p99 %v, %d logins", len(times), p99(times), len(l.target.events("online")))
}

// An upload fills the queue of the target's line. The pool must still grow beyond its warm connections.
func TestFullLine(t *testing.T) {
	onlyLong(t)
	l := newShapedLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	l.hold(d)
	l.must(l.fleet.Net().Set(between(plant, nodes, fault.Rule{Delay: 900 * time.Millisecond})))
	var visitors []net.Conn
	for range 6 {
		visitors = append(visitors, l.open(d))
	}
	for _, c := range visitors {
		l.must(echoes(c))
	}
}

// A standby that is older than the handshake's deadline must still take the login.
func TestStandbyTakesOver(t *testing.T) {
	onlyLong(t)
	l := newLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	l.logged(l.target.Proc, `"standby"`)
	l.must(ends(l.open(door{address: l.at(n3, fleet.FramePort)}))) // lasts for that deadline
	node := l.nodeOf(l.target)
	standbys := l.target.events("standby")
	kill(l, node)
	l.recovers(d)
	l.equal("the new node", hostNames[l.nodeOf(l.target)], standbys[len(standbys)-1].NodeID)
	l.must(expect(!strings.Contains(l.target.LogTail(100), "cannot log in"), "the login at the standby has failed"))
}
