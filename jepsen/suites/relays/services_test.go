package relays

import (
	"context"
	"fmt"
	"math"
	"net"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestServices(t *testing.T) {
	l := newLab(t)
	l.startNginx()
	l.run("the wire format from Python", pythonFrames)
	l.run("fields", fields)
	l.run("a new service works at once at every node", newServices)
	l.run("token rotation", tokenRotation)
	l.run("PROXY protocol", proxyProtocol)
	l.run("limits", serviceLimits)
	l.run("timeouts", serviceTimeouts)
	l.run("drain and delete", serviceDrain)
	l.run("bandwidth", bandwidth)
	l.run("forbidden targets", forbiddenTargets)
}

func pythonFrames(l lab) {
	port, accepted := l.echoAt(plant)
	s := l.put("--host", "echo="+l.at(plant, port))
	script, err := filepath.Abs("testdata/frames.py")
	l.must(err)
	l.sh("python3 %q %s %d %s %s", script, l.fleet.Net().Addr(n1), fleet.FramePort, s.Service, l.write("token", s.Token))
	l.must(expect(accepted.Load() == 6, "the server got %d connections for six good frames", accepted.Load()))
}

func fields(l lab) {
	s := l.service(81, "--host", "named="+l.fleet.Net().Addr(plant).String()+":http")
	for field, want := range map[string]string{"named": "80", "unknown": "81"} {
		l.equal("the port of the field "+field, l.sh("%s %s/port", curl, l.dialer(s, n2, "--field", field)), want)
	}
	open := l.service(l.echo(), "--no-token")
	for _, open.Token = range []string{"", "anything"} {
		l.hold(l.door(open, n1))
	}
	for _, row := range decode[api.ServiceListAnswer](l, l.ctl("service", "list")).Services {
		l.must(expect(row.By != "" && row.Index > 0, "the list does not say who changed %s at which index", row.Name))
	}
}

func newServices(l lab) {
	port := l.echo()
	var times []time.Duration
	for range size(3, 200) {
		s, start := l.service(port), time.Now()
		for _, node := range nodes {
			l.must(l.door(s, node).ping(l.Context()))
		}
		times = append(times, time.Since(start))
	}
	promised(l.T, "p99 until all nodes serve", p99(times), 50*time.Millisecond)

	// The visitor already waits when a node wakes with an old table.
	l.must(l.daemons[n2].Pause(l.Context()))
	c := l.open(l.door(l.service(port), n2))
	l.must(l.daemons[n2].Resume())
	l.must(echoes(c))
}

func tokenRotation(l lab) {
	old := l.service(l.echo(), "--host", "web="+l.at(plant, 80))
	address := l.dialer(old, n1, "--field", "web")
	request := func(context.Context) error {
		_, err := l.exec("sh", "-c", curl+" -f "+address+"/port")
		return err
	}
	for range size(2, 40) { // more than a service can list
		before, running := l.loop(request), l.hold(l.door(old, n2))
		next := decode[service](l, l.ctl("service", "token", "add", old.Service))
		l.ref(next.Service, next.Token)
		after, successor := l.loop(request), l.hold(l.door(next, n2))
		l.hold(l.door(old, n3))
		before.stop() // no request with the old token is under way

		l.ctl("service", "token", "revoke", old.Service, old.TokenID)
		for _, node := range nodes {
			await(l.T, func() error { return l.refused(l.door(old, node)) })
		}
		l.must(echoes(running))
		l.ctl("service", "token", "revoke", old.Service, old.TokenID, "--cut")
		l.must(isReset(running))
		l.must(echoes(successor))
		after.stop()
		old = next
	}
	l.ctl("service", "token", "revoke", old.Service, old.TokenID)
	await(l.T, func() error { return l.refused(l.door(old, n1)) })
	l.must(l.refused(l.door(service{Service: old.Service}, n1)))
}

const enableIPv6 = "echo 0 >/proc/sys/net/ipv6/conf/lo/disable_ipv6"

func proxyProtocol(l lab) {
	l.shAt(n3, enableIPv6)
	l.restart(n3, "--frame-listen", "[::1]:80")
	for _, version := range []string{"1", "2"} {
		s := l.service(82, "--proxy-protocol", version)
		l.equal("the source in version "+version, l.sh("%s %s/source", curl, l.dialer(s, n3)), l.fleet.Net().Addr(fault.Driver).String())
		l.write("request", string(l.door(s, n3).first)+"GET /source HTTP/1.0\r\n\r\n")
		l.shAt(n3, "nc.openbsd ::1 80 <request | grep -x ::1")
	}
}

func serviceLimits(l lab) {
	port := l.echo()
	l.hold(l.door(l.service(port, "--allow-from", l.fleet.Net().Addr(fault.Driver).String()+"/32"), n1))
	l.must(l.refused(l.door(l.service(port, "--allow-from", l.fleet.Net().Addr(office).String()+"/32"), n1)))

	d := l.door(l.service(port, "--max-connections", "2"), n1)
	first, _ := l.hold(d), l.hold(d)
	l.must(l.refused(d))
	l.must(first.Close())
	await(l.T, func() error { return d.ping(l.Context()) })
}

func serviceTimeouts(l lab) {
	idle := l.hold(l.door(l.service(l.echo(), "--idle-timeout", "1s"), n1))
	visitor, server := l.pairs(func(l lab, port int) string { return l.dialer(l.service(port, "--half-close-timeout", "1s"), n1) })(l)
	l.must(deliver(visitor, server, 1))
	l.must(isReset(visitor))
	l.must(isReset(idle))
}

func serviceDrain(l lab) {
	s := l.service(l.echo())
	d := l.door(s, n1)
	running := l.hold(d)
	l.ctl("service", "put", s.Service, "--drain")
	await(l.T, func() error { return l.refused(d) })
	l.must(echoes(running))
	l.ctl("service", "put", s.Service, "--drain=false")
	l.hold(d)
	l.ctl("service", "delete", s.Service)
	l.must(isReset(running))
	l.must(l.refused(d))
}

// bandwidth measures one limited service while a download saturates another.
func bandwidth(l lab) {
	var s service
	limited := func(l lab, port int) string {
		s = l.service(port, "--bandwidth", "80Mbit")
		return l.dialer(s, n1)
	}
	l.sh("truncate -s 4G endless")
	other := l.start(fault.Driver, "download", "sh", "-c", curl+" -fo /dev/null "+limited(l, 80)+"/endless")
	got := l.iperf(limited, size("-R -t 1", "-R -t 10"))
	l.must(other.Kill())
	l.must(expect(got.Rate >= size(0, 76e6) && got.Rate <= size(160e6, 84e6), "%.1f Mbit/s at a limit of 80", got.Rate/1e6))
	await(l.T, func() error {
		counted := l.metric(n1, "zero_traffic_bytes_total", strconv.Quote(s.Service))
		return expect(counted >= got.Bytes && counted <= size(math.Inf(1), 1.01*got.Bytes), "the node counted %.0f bytes, and iperf3 %.0f", counted, got.Bytes)
	})
}

// forbiddenTargets names a mock on the node's own host in many spellings. As a control, the same node then permits the mock.
func forbiddenTargets(l lab) {
	l.shAt(n3, enableIPv6+"; ip address add 169.254.77.7/32 dev lo")
	port, accepted := l.echoAt(n3)
	doorTo := func(host string) door { return l.door(l.put("--host", net.JoinHostPort(host, fmt.Sprint(port))), n3) }
	var doors []door
	for _, host := range []string{"127.0.0.1", "127.8.9.10", "::1", "::ffff:127.0.0.1", "::ffff:7f00:1", "inside.test", "LOCALHOST",
		"169.254.77.7", "::ffff:169.254.77.7"} {
		doors = append(doors, doorTo(host))
		if err := l.refused(doors[len(doors)-1]); err != nil {
			l.Errorf("%s: %v", host, err)
		}
	}
	for _, host := range []string{"0.0.0.0", "::", "::1%lo", "127.1", "2130706433", "0x7f000001", "0177.0.0.1"} {
		// The keepers may already refuse these spellings.
		if out, err := l.tryCtl("service", "put", unique("service"), "--host", net.JoinHostPort(host, fmt.Sprint(port))); err == nil {
			l.must(l.refused(l.door(decode[service](l, out), n3)))
		}
	}
	l.must(expect(accepted.Load() == 0, "the mock got %d connections", accepted.Load()))

	own := l.door(l.put("--host", l.daemons[n3].HTTP()), n3)
	own.first = append(own.first, "GET /metrics HTTP/1.0\r\n\r\n"...)
	l.must(l.refused(own))
	circle := l.door(l.put("--host", l.at(n3, fleet.FramePort)), n3)
	circle.first = append(circle.first, l.door(l.service(l.echo()), n3).first...)
	l.must(l.refused(circle))

	l.restart(n3, "--allow-targets", "127.0.0.0/8,::1/128,169.254.77.7/32")
	for _, d := range doors {
		l.hold(d)
	}
}
