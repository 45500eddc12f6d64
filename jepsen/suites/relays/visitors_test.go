package relays

import (
	"bufio"
	"fmt"
	"io"
	"net/http"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// elsewhere is a network that holds no host of the lab.
const elsewhere = "192.0.2.0/24"

// visitorsOfAClient lets nginx read the PROXY header, at its port 82.
func visitorsOfAClient(l lab) {
	visitor := l.fleet.Net().Addr(fault.Driver).String()
	for _, version := range []string{"1", "2"} {
		address := l.transfer(82, "--allow-from", elsewhere+","+visitor, "--proxy-protocol", version)
		l.equal("the source in version "+version, l.sh("%s -f %s/source", curl, address), visitor)
	}
	running := l.hold(door{address: l.transfer(l.echo())})
	for _, p := range []*fleet.Proc{l.listener.Proc, l.daemons[l.nodeOf(l.listener)].Proc, l.target.Proc} {
		l.logged(p, "visitor="+running.LocalAddr().String())
	}

	port, accepted := l.echoAt(plant)
	l.must(l.refused(door{address: l.transfer(port, "--allow-from", elsewhere)}))
	l.must(l.refused(door{address: l.listenAt(newPort(), "--type", "socks5", "--allow-from", elsewhere)}))
	l.must(expect(accepted.Load() == 0, "the mock got %d connections", accepted.Load()))

	flow := l.udp(l.transfer(l.echoUDP(), "--type", "udp", "--allow-from", visitor))
	l.must(datagram(flow, 16, patience))
	l.logged(l.listener.Proc, "visitor="+flow.LocalAddr().String())
}

// visitorsBehindABalancer plays the balancer, which only n3 trusts.
func visitorsBehindABalancer(l lab) {
	l.addTransfer("--type", "http", "--host", "*.balanced.test", "--target", loopback(82), "--allow-from", elsewhere, "--proxy-protocol", "2")
	l.restart(n3, "--frame-proxy-protocol", l.fleet.Net().Addr(fault.Driver).String())
	via := func(node int, visitor string) door {
		const request = "PROXY TCP4 %s 198.51.100.1 9 80\r\nGET /source HTTP/1.1\r\nHost: a.balanced.test\r\n\r\n"
		return door{l.at(node, fleet.FramePort), fmt.Appendf(nil, request, visitor)}
	}
	ask := func(visitor string) (status int, text string) {
		answer, err := http.ReadResponse(bufio.NewReader(l.open(via(n3, visitor))), nil)
		l.must(err)
		body, err := io.ReadAll(answer.Body)
		l.must(err)
		return answer.StatusCode, string(body)
	}
	await(l.T, func() error { // the target's node must first learn of the restart
		status, text := ask("192.0.2.7")
		return expect(text == "192.0.2.7"+"192.0.2.7", "want the visitor in the header and in X-Forwarded-For, got %d %q", status, text)
	})
	status, _ := ask("203.0.113.9")
	l.must(expect(status == http.StatusForbidden, "an outsider got status %d", status))
	l.logged(l.daemons[n3].Proc, "visitor=203.0.113.9:9")
	l.must(l.refused(via(n1, "192.0.2.7")))
}
