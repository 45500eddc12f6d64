package relays

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestClosedFleet(t *testing.T) {
	l := newLabWith(t, fleet.Options{Trust: api.TrustClosed})
	l.restart(n3, "--register-anybody=false", "--frame-sections-from", "0.0.0.0/0")
	l.run("op 0 through a frame port", sectionsThroughNode)
	l.run("a service inside TLS", secureService)
	l.run("join tokens and a pinned CA", tunnelTokens)
	l.run("rotation", relaysThroughRotation)
}

func sectionsThroughNode(l lab) {
	update := func(address string) error {
		conn, err := net.DialTimeout("tcp", address, patience)
		l.must(err)
		defer conn.Close()
		put := wire.UpdateRequest{ID: []byte("rack"), Section: []byte("s"), Data: []byte("through the node")}
		request := wire.AgentRequest{Cmd: []byte("update"), Payload: put.Append(nil)}
		frame, err := wire.AppendFrame(nil, wire.OpAgent, wire.RandomMask(), request.Append(nil))
		l.must(errors.Join(err, conn.SetDeadline(time.Now().Add(patience))))
		if _, err := conn.Write(frame); err != nil {
			return err
		}
		_, body, err := wire.ReadFrame(conn, nil)
		if err != nil {
			return err
		}
		answer, err := wire.DecodeAgentResponse(body)
		return errors.Join(err, expect(answer.Code == 0, "op 0 was refused: %s", answer.Msg))
	}
	l.must(expect(update(l.at(k1, fleet.KeeperPort)) != nil, "a keeper serves plain op 0"))
	l.must(expect(update(l.at(n1, fleet.FramePort)) != nil, "a node serves a source that it does not list"))
	l.must(update(l.at(n3, fleet.FramePort)))
}

// secureService looks at the bytes between zeroctl and the proxy.
func secureService(l lab) {
	s := l.service(l.echo())
	tap, err := net.Listen("tcp", "127.0.0.1:0")
	l.must(err)
	first := make(chan byte, 1)
	go func() {
		defer close(first)
		if conn, err := tap.Accept(); err == nil {
			defer conn.Close()
			b := make([]byte, 1)
			_, _ = conn.Read(b) // a failed read leaves 0
			first <- b[0]
		}
	}()
	dial := func(proxy string) (fleet.Result, error) {
		return l.fleet.RunInput(l.within(patience), "hello", l.bin+"/zeroctl", "service", "dial", s.Service, "--proxy", proxy, "--token-ref", l.ref(s.Service, s.Token))
	}
	refused, err := dial(tap.Addr().String())
	l.must(errors.Join(err, tap.Close()))
	l.must(expect(<-first == 0x16 && strings.Contains(refused.Stderr, "--identity none"), "a proxy without TLS: %+v", refused))
	served, err := dial(l.at(n1, fleet.FramePort))
	l.must(errors.Join(err, expect(served.Code == 0 && served.Stdout == "hello", "the echo: %+v", served)))
}

func tunnelTokens(l lab) {
	token := func(name string) string {
		l.must(l.fleet.Token(l.Context(), l.path(name+".join"), api.RoleTunnel, name))
		return "${file:" + l.path(name+".join") + "}"
	}
	refused := func(reason string, flags ...string) {
		c := l.launchClient(office, n3, unique("identity"), flags...)
		c.ExpectEnd()
		l.logged(c.Proc, reason)
	}
	refused("the fleet is closed")
	laptop := token("laptop")
	whole, err := os.ReadFile(l.path("laptop.join"))
	l.must(err)
	refused("truncated", "--enrol-key-ref", "${file:"+l.write("cut.join", string(whole[:len(whole)-10]))+"}")

	l.listener = l.launchClient(office, n3, unique("identity"), "--enrol-key-ref", laptop, "--allow-listen", l.fleet.Net().Addr(office).String())
	l.identify(l.listener)
	row, err := l.show(l.listener.ClientID)
	l.must(errors.Join(err, expect(row.Name == "laptop", "the client is named %q", row.Name)))
	l.must(expect(!strings.Contains(l.listener.LogTail(100), "on first use"), "the token has pinned no CA"))
	refused("used already", "--enrol-key-ref", laptop)

	l.target = l.launchClient(plant, n2, unique("identity"), "--enrol-key-ref", token("plant"), "--allow", "127.0.0.1:*")
	l.identify(l.target)
	l.hold(door{address: l.transfer(l.echo())})
}

// relaysThroughRotation uses the clients of tunnelTokens, which pin the first CA.
func relaysThroughRotation(l lab) {
	onlyLong(l.T)
	tunnel := door{address: l.transfer(l.echo())}
	service := door{address: l.dialer(l.service(l.echo()), n1, "--identity", l.fleet.IdentityFile())}
	loops := []*loop{l.loop(tunnel.ping), l.loop(service.ping)}
	l.ctl("trust", "revoke", "operator", "relays") // the old CA would wait for that identity
	l.ctl("trust", "rotate-keys")
	l.ctl("trust", "rotate-ca", "--dir", l.path())
	for _, requests := range loops {
		requests.goOn(time.Second)
		requests.stop()
	}
	sectionsThroughNode(l)

	// The node gets a new key of its own. The other nodes are gone, so only the new CA can vouch for it.
	l.must(errors.Join(l.target.Kill(), l.daemons[n2].Stop(l.Context())))
	l.sh("rm n2/data/node.pem")
	l.must(errors.Join(l.daemons[n1].Kill(), l.daemons[n3].Kill(), l.daemons[n2].Launch()))
	before := len(l.target.events("online"))
	l.must(l.target.Launch())
	await(l.T, func() error {
		return expect(len(l.target.events("online")) > before, "no login:\n%s", l.target.LogTail(5))
	})
}
