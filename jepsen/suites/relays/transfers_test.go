package relays

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestTransfers(t *testing.T) {
	l := newLab(t).startClients()
	l.startNginx()
	l.run("added and deleted live", addAndDelete)
	l.run("a busy port opens once it is free", busyPort)
	l.run("the clients' own lists", allowLists)
	l.run("udp", datagrams)
	l.run("http", hostNamesRoute)
	l.run("http streams", httpStreams)
	l.run("tls", serverNamesRoute)
	l.run("visitors of a listening client", visitorsOfAClient)
	l.run("visitors behind a load balancer", visitorsBehindABalancer)
	l.run("an offline target", offlineTarget)
	l.run("wrong auth codes lock the target", lockout)
}

func addAndDelete(l lab) {
	port := l.echo()
	other, d := l.hold(door{address: l.transfer(port)}), door{address: l.at(office, newPort())}
	for range 2 {
		name := l.addTransfer("--client", l.listener.ClientID, "--listen", d.address, "--target", loopback(port))
		promised(l.T, "the port opens", await(l.T, func() error { return d.ping(l.Context()) }), 200*time.Millisecond)
		running := l.hold(d)
		l.ctl("transfer", "delete", name)
		promised(l.T, "the port closes", await(l.T, func() error {
			err := d.ping(l.Context())
			return expect(errors.Is(err, syscall.ECONNREFUSED), "the port is open: %v", err)
		}), 200*time.Millisecond)
		l.must(isReset(running))
	}
	l.must(echoes(other))
}

func busyPort(l lab) {
	port := newPort()
	squatter, d := l.listen(office, port), door{address: l.at(office, port)}
	l.addFailingTransfer("listener-down", "address already in use", "--client", l.listener.ClientID, "--listen", d.address, "--target", loopback(l.echo()))
	l.logged(l.listener.Proc, "address already in use")
	l.must(squatter.Close())
	await(l.T, func() error { return d.ping(l.Context()) })
	await(l.T, func() error {
		out, _ := l.tryCtl("status")
		list := l.ctl("transfer", "list")
		return expect(!strings.Contains(out+list, "already in use") && strings.Contains(list, api.ListenerOpen), "the open port is not shown: %s%s", out, list)
	})
}

func allowLists(l lab) {
	port, accepted := l.echoAt(plant)
	socks := "curl -q -sS -m 30 --noproxy '' --socks5-hostname " + l.listenAt(newPort(), "--type", "socks5")
	l.equal("the port behind socks5", l.sh("%s inside.test:81/port 127.0.0.1/port", socks), "81 80")
	for _, host := range []string{"127.0.0.2", "[::ffff:127.0.0.2]", "0.0.0.0", l.fleet.Net().Addr(plant).String()} {
		target := fmt.Sprint(host, ":", port)
		d := door{address: l.at(office, newPort())}
		name := l.addFailingTransfer("target-forbidden", api.TargetForbidden, "--client", l.listener.ClientID, "--listen", d.address, "--target", target)
		l.logged(l.listener.Proc, d.address)
		l.must(l.refused(d))
		l.ctl("transfer", "delete", name)
		l.equal("curl's exit code for a refusal by socks5", l.sh("%s '%s' || echo $?", socks, target), "97")
	}
	l.logged(l.target.Proc, "127.0.0.2")

	public := newPort() // the target has no --allow-listen
	l.addFailingTransfer("listener-down", "allow-listen", "--client", l.target.ClientID, "--listen", l.at(plant, public), "--target", loopback(port))
	l.logged(l.target.Proc, "allow-listen")
	l.must(expect(door{address: l.at(plant, public)}.ping(l.Context()) != nil, "the target listens beyond loopback"))
	l.must(expect(accepted.Load() == 0, "the mock got %d connections", accepted.Load()))
}

func datagrams(l lab) {
	address := l.transfer(l.echoUDP(), "--type", "udp")
	c := l.udp(address)
	for _, n := range []int{0, 1, 1472, 1501, 10240, 65507, 0, 2} {
		l.must(datagram(c, n, patience))
	}
	for range size(120, 300) {
		l.must(datagram(l.udp(address), 16, patience))
	}
	if *long {
		l.iperf(func(l lab, port int) string {
			l.listenAt(port, "--target", loopback(port), "--type", "udp")
			return l.listenAt(port, "--target", loopback(port))
		}, "-u -b 1G -t 2")
	}
	l.must(datagram(c, 16, patience))
}

func hostNamesRoute(l lab) {
	l.addTransfer("--type", "http", "--host", "a.test", "--target", loopback(80))
	l.addTransfer("--type", "http", "--host", "b.test", "--target", loopback(81))
	for _, node := range nodes {
		// A load balancer sends requests for different names over one connection.
		c := l.open(door{address: l.at(node, fleet.FramePort)})
		in := bufio.NewReader(c)
		for _, step := range [][2]string{{"a.test", "200 80"}, {"b.test", "200 81"}, {"A.Test:4885", "200 80"}, {"b.test.", "200 81"}, {"c.test", "404"}} {
			fmt.Fprintf(c, "GET /port HTTP/1.1\r\nHost: %s\r\n\r\n", step[0])
			answer, err := http.ReadResponse(in, nil)
			l.must(err)
			body, err := io.ReadAll(answer.Body)
			got := fmt.Sprintf("%d %s", answer.StatusCode, body)
			l.must(errors.Join(err, expect(strings.HasPrefix(got, step[1]), "%s answers %q, want %s", step[0], got, step[1])))
		}
	}
	visit := curl + " -f --connect-to ::" + l.at(n3, fleet.FramePort)
	l.equal("the source", l.sh("%s -H 'X-Forwarded-For: 192.0.2.1' a.test/source", visit), "192.0.2.1, "+l.fleet.Net().Addr(fault.Driver).String())
	l.sh("openssl rand -out blob %d; cat blob | %s -T - a.test/copy; %[2]s b.test/copy | cmp - blob", size(2<<20, 64<<20), visit)
}

// httpStreams checks server-sent events and an upgrade, as WebSocket uses it.
func httpStreams(l lab) {
	port := newPort()
	ln := l.listen(plant, port)
	l.must(ln.SetDeadline(time.Now().Add(patience)))
	l.addTransfer("--type", "http", "--host", "live.test", "--target", loopback(port))
	exchange := func(headers, reply string) (visitor, server net.Conn, body io.Reader) {
		visitor = l.open(door{l.at(n1, fleet.FramePort), []byte("GET / HTTP/1.1\r\nHost: live.test\r\n" + headers + "\r\n")})
		server, err := ln.Accept()
		l.must(err)
		l.Cleanup(func() { server.Close() })
		l.must(server.SetDeadline(time.Now().Add(patience)))
		_, err = http.ReadRequest(bufio.NewReader(server))
		l.must(err)
		fmt.Fprint(server, reply)
		answer, err := http.ReadResponse(bufio.NewReader(visitor), nil)
		l.must(err)
		return visitor, server, answer.Body
	}
	visitor, server, body := exchange("", "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: 1\n\n")
	line, err := bufio.NewReader(body).ReadString('\n')
	l.must(errors.Join(err, visitor.Close()))
	l.equal("the first event", line, "data: 1\n")
	l.must(ends(server))

	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	visitor, server, _ = exchange(upgrade, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade+"\r\n")
	l.must(errors.Join(passes(visitor, server, 100), passes(server, visitor, 100)))
}

func serverNamesRoute(l lab) {
	l.addTransfer("--type", "tls", "--host", "secure.test", "--target", loopback(443), "--plain")
	for _, node := range nodes {
		l.equal("the port", l.sh("%s --cacert cert.pem --connect-to ::%s https://secure.test/port", curl, l.at(node, fleet.FramePort)), "443")
	}
	handshake := func(name string) error {
		return tls.Client(dribble{l.open(door{address: l.at(n1, fleet.FramePort)})}, &tls.Config{ServerName: name, InsecureSkipVerify: true}).Handshake()
	}
	l.must(handshake("Secure.Test"))
	l.must(expect(handshake("other.test") != nil, "an unknown name has reached a server"))
}

// dribble spreads each write over many packets.
type dribble struct{ net.Conn }

func (d dribble) Write(p []byte) (int, error) {
	tick := time.Tick(time.Millisecond)
	for piece := range slices.Chunk(p, 100) {
		if _, err := d.Conn.Write(piece); err != nil {
			return 0, err
		}
		<-tick
	}
	return len(p), nil
}

func offlineTarget(l lab) {
	d := door{address: l.transfer(l.echo())}
	l.must(l.target.Stop(l.Context()))
	await(l.T, func() error {
		row, err := l.show(l.target.ClientID)
		return errors.Join(err, expect(row.Login == nil, "the stopped client is online"))
	})
	start := time.Now()
	l.must(l.refused(d))
	promised(l.T, "the refusal", time.Since(start), 5*time.Second)
	l.logged(l.listener.Proc, "is offline")
	l.must(l.target.Launch())
	l.recovers(d)
}

func lockout(l lab) {
	existing := door{address: l.transfer(l.echo())}
	add := func(code string) error {
		_, err := l.tryCtl("transfer", "add", "guess", "--type", "http", "--host", "guess.test", "--target", loopback(80),
			"--tunnel", l.target.TunnelID, "--auth-code-ref", code)
		return err
	}
	for range 5 {
		l.must(expect(add(l.randomRef()) != nil, "a wrong auth code was accepted"))
	}
	l.restart(l.leader())
	err := add(l.ref("code", l.target.AuthCode))
	l.must(expect(err != nil && strings.Contains(err.Error(), "lock"), "the right code after five wrong codes: %v", err))
	l.hold(existing)
}
