package relays

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

func TestSlowHandshakes(t *testing.T) {
	fleet.Variant(t, "TestDescriptorsRunOut")
	l := newLab(t).startClients()
	port := l.echo()
	service, tunnel := l.door(l.service(port), n1), door{address: l.transfer(port)}
	requests := l.loop(func(ctx context.Context) error { return errors.Join(service.ping(ctx), tunnel.ping(ctx)) })
	beginnings := [][]byte{nil, {0x68}, service.first[:20], {0x16, 3, 1, 2, 0, 1}, []byte("GET / HTTP/1.1\r\nHo")}
	var slow []net.Conn
	for i := range 2000 {
		slow = append(slow, l.open(door{service.address, beginnings[i%len(beginnings)]}))
	}
	// Further bytes must not extend the deadline.
	start, dripping := time.Now(), l.open(door{service.address, []byte("GET /")})
	await(t, func() error {
		_, err := dripping.Write([]byte("a"))
		return expect(closed(err), "the node still reads an endless request: %v", err)
	})
	for _, c := range slow {
		l.must(ends(c))
	}
	promised(t, "the end of all slow handshakes, at a deadline of 5 s", time.Since(start), 5250*time.Millisecond)
	promised(t, "p99 of the other requests", p99(requests.stop()), 50*time.Millisecond)
}

// limitNode restarts n1 under a program that takes something away.
func (l lab) limitNode(program string, flags ...string) {
	kill(l, n1)
	limited := l.process(n1)
	limited.Wrapper, limited.Data = append([]string{program}, flags...), l.path("n1", "data")
	l.startNode(n1, fleet.ProxyConfig{Name: "n1-limited", Process: limited, Args: []string{"--name", "n1"}})
	l.ready(n1)
}

func TestDescriptorsRunOut(t *testing.T) {
	const limit = 1024
	l := newLab(t)
	l.limitNode("prlimit", fmt.Sprint("--nofile=", limit))
	d := l.door(l.service(l.echo()), n1)
	var held []net.Conn
	for range limit {
		c, err := d.open(l.Context())
		if err == nil {
			err = echoes(c)
		}
		if !closed(err) {
			l.must(err)
			held = append(held, c)
		}
	}
	used := l.metric(n1, "process_open_fds", "")
	t.Logf("%d relays use %.0f of %d descriptors", len(held), used, limit)
	l.must(expect(used > 0.7*limit && used <= 0.9*limit, "want 70 to 90 %% of the descriptors in use"))
	l.logged(l.daemons[n1].Proc, "descriptor")
	for _, c := range held {
		l.must(errors.Join(echoes(c), c.Close()))
	}
	await(t, func() error { return d.ping(l.Context()) })
}

// Each connection leaves a local port in TIME_WAIT, and the kernel's search for the next port grows slow.
func TestLocalPortsRunOut(t *testing.T) {
	onlyLong(t)
	l := newLab(t)
	l.sh("echo 1000 >/proc/sys/net/ipv4/tcp_max_tw_buckets") // the visitor keeps its own ports
	busy, other := l.door(l.service(l.echo()), n1), l.door(l.service(l.echo()), n1)
	crowd, disperse := context.WithCancel(l.Context())
	var tried atomic.Int64
	var wg sync.WaitGroup
	defer wg.Wait()
	defer disperse()
	for range 64 {
		wg.Go(func() {
			for crowd.Err() == nil {
				ctx, cancel := context.WithCancel(crowd)
				if c, err := busy.open(ctx); err == nil {
					_ = deliver(c, c, 1) // fails once no port is left
					tried.Add(1)
				}
				cancel()
			}
		})
	}
	await(t, func() error { return expect(tried.Load() > 14500, "half of the 28,232 ports are still free") })
	requests := l.loop(other.ping)
	requests.goOn(10 * time.Second)
	promised(t, "p99 of another service's requests", p99(requests.stop()), 100*time.Millisecond)
}

// usage is what a process holds.
type usage struct{ files, kilobytes int }

func (l lab) usage(p *fleet.Proc) usage {
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID()))
	l.must(err)
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.PID()))
	l.must(err)
	pages, err := strconv.Atoi(strings.Fields(string(statm))[1])
	l.must(err)
	return usage{len(files), pages * os.Getpagesize() / 1024}
}

func TestChurnLeaksNothing(t *testing.T) {
	fleet.Variant(t, "TestStreams")
	const pooled = 100 // what the pools may keep beyond the baseline
	l := newLab(t).startClients()
	for _, host := range []int{n1, n2, office, plant} { // otherwise TIME_WAIT takes all ports
		l.shAt(host, "echo 1000 >/proc/sys/net/ipv4/tcp_max_tw_buckets")
	}
	l.sh("echo 1000 >/proc/sys/net/ipv4/tcp_max_tw_buckets")
	port := l.echo()
	doors := []door{l.door(l.service(port), n1), {address: l.transfer(port)}, {address: l.transfer(port, "--plain")}}
	l.churn(doors, size[int64](100, 5000), 0)
	goroutines := func() float64 { return l.metric(n1, "go_goroutines", "") + l.metric(n2, "go_goroutines", "") }
	before, running := make(map[*fleet.Proc]usage), goroutines()
	for _, p := range []*fleet.Proc{l.daemons[n1].Proc, l.daemons[n2].Proc, l.listener.Proc, l.target.Proc} {
		before[p] = l.usage(p)
	}
	l.churn(doors, size[int64](1500, 50000), size(0, *churn))
	for p, was := range before {
		await(t, func() error {
			now := l.usage(p)
			return expect(now.files <= was.files+pooled && now.kilobytes <= was.kilobytes+32<<10, "%s grew from %+v to %+v", p.Name(), was, now)
		})
		t.Logf("%s: %+v, then %+v", p.Name(), was, l.usage(p))
	}
	await(t, func() error {
		now := goroutines()
		return expect(now <= running+2*pooled, "the nodes' goroutines grew from %.0f to %.0f", running, now)
	})
}

// churn makes at least n connections, for at least the given time. A quarter end with a reset.
func (l lab) churn(doors []door, n int64, least time.Duration) {
	var wg sync.WaitGroup
	var count atomic.Int64
	start, errs := time.Now(), make([]error, 4)
	for worker := range errs {
		wg.Go(func() {
			for i := count.Add(1); errs[worker] == nil && (i <= n || time.Since(start) < least); i = count.Add(1) {
				ctx, cancel := context.WithCancel(l.Context())
				c, err := doors[int(i)%len(doors)].open(ctx)
				if err == nil && i%4 == 0 {
					err = errors.Join(echoes(c), c.SetLinger(0))
				} else if err == nil {
					err = deliver(c, c, 100)
				}
				errs[worker] = err
				cancel()
			}
		})
	}
	wg.Wait()
	l.must(errors.Join(errs...))
	l.Logf("%d connections", count.Load())
}

func TestIdleRelays(t *testing.T) {
	onlyLong(t)
	l := newLab(t).startClients()
	port := l.echo()
	d, held := l.door(l.service(port), n3), []net.Conn{l.hold(door{address: l.transfer(port)})}
	n, before := min(10000, int(0.4*l.metric(n3, "process_max_fds", ""))), l.usage(l.daemons[n3].Proc)
	for range n {
		held = append(held, l.hold(d))
	}
	each := float64(l.usage(l.daemons[n3].Proc).kilobytes-before.kilobytes) / float64(n)
	t.Logf("%d idle relays take %.1f KiB each", n, each)
	l.must(expect(each*1024 <= 20000, "want at most 20 kB each"))
	requests := l.loop(d.ping)
	requests.goOn(20 * time.Second) // longer than the handshake's deadline and the first keep-alive
	requests.stop()
	l.must(expect(l.seals() > 0, "the idle tunnel connection is not sealed"))
	for _, c := range held {
		l.must(echoes(c))
	}
}

// Idle tunnel connections park. They must then be cheap, wake up, and end with their transfer's client.
func TestIdleTunnels(t *testing.T) {
	onlyLong(t)
	l := newLab(t).startClients()
	d := door{address: l.transfer(l.echo())}
	held, before := []net.Conn{l.hold(d)}, make(map[*fleet.Proc]usage)
	for _, p := range []*fleet.Proc{l.daemons[n1].Proc, l.daemons[n2].Proc, l.listener.Proc, l.target.Proc} {
		before[p] = l.usage(p)
	}
	for range 1000 {
		held = append(held, l.hold(d))
	}
	await(t, func() error { return expect(l.seals() >= 1000, "the connections are not sealed") })
	for p, was := range before {
		await(t, func() error {
			added := l.usage(p).kilobytes - was.kilobytes
			return expect(added*1024 <= 20e6, "%s has added %d KiB", p.Name(), added)
		})
	}
	for _, c := range held[:500] {
		l.must(echoes(c))
	}
	l.must(l.target.Stop(l.Context()))
	for _, c := range held {
		_, err := c.Read(make([]byte, 1))
		l.must(expect(errors.Is(err, syscall.ECONNRESET), "a connection ended with %v, want a reset", err))
	}
}

// An unprivileged user has a small quota of pipes. Idle relays must leave that quota to the busy ones.
func TestOnlyBulkIsSpliced(t *testing.T) {
	onlyLong(t)
	l := newLab(t)
	l.sh("chown -R 65534 n1/data")
	l.limitNode("setpriv", "--reuid=65534", "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search", "--pdeathsig=keep")
	idle := l.pairs(routes["service"])
	for range 200 {
		visitor, server := idle(l)
		l.must(deliver(server, visitor, 1<<20))
	}
	splices := func(work func()) bool {
		trace := l.start(fault.Driver, unique("strace"), "strace", "-fe", "trace=splice", "-p", strconv.Itoa(l.daemons[n1].PID()))
		l.logged(trace, "attached")
		work()
		l.must(trace.Stop(l.Context()))
		return strings.Contains(trace.LogTail(1000), "splice(")
	}
	for _, flags := range [][]string{nil, {"--bandwidth", "80Mbit"}} {
		visitor, server := l.pairs(func(l lab, port int) string { return l.dialer(l.service(port, flags...), n1) })(l)
		small := splices(func() {
			for range 500 {
				l.must(errors.Join(passes(visitor, server, 1024), passes(server, visitor, 1024)))
			}
		})
		bulk := splices(func() { l.must(deliver(server, visitor, 16<<20)) })
		l.must(expect(bulk && !small, "flags %q: splice for bulk is %v, and for small messages %v", flags, bulk, small))
	}
}
