package exchange

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const heartbeat = `{"request":"proxy heartbeat","host":"zero-proxy"}`

func TestBadFramesGetNoAnswer(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{MaxFrame: 1 << 20})
		plain := func(body string) []byte { return zabbix.Encode(zabbix.Plain, []byte(body)) }
		with := func(frame []byte, at int, b byte) []byte { return slices.Replace(slices.Clone(frame), at, at+1, b) }
		good, packed := plain(heartbeat), zabbix.Encode(zabbix.Compressed, []byte(heartbeat))
		bomb := zabbix.Encode(zabbix.Compressed, bytes.Repeat([]byte{' '}, 2<<20))
		malformed := map[string][]byte{
			"no header": []byte(heartbeat), "flags 0": with(good, 4, 0), "flags 9": with(good, 4, 9), "not zlib": with(good, 4, 3),
			"truncated": good[:20], "trailing": append(slices.Clone(good), '\n'),
			"low reserved": with(packed, 9, 1), "high reserved": with(packed, 10, 1), "hidden bomb": with(bomb, 11, 1),
			"empty": plain(""), "not JSON": plain("{"), "no request": plain("{}"), "unknown request": plain(`{"request":"command"}`),
		}
		for name, frame := range malformed {
			if answer := r.send(frame); answer.Flags != 0 {
				t.Errorf("%s: answered %s", name, answer.Body)
			}
		}
		equal(t, r.send(nil).Flags, 0)
		equal(t, r.metric("dropped_connections_total", dropMalformed), len(malformed))
		equal(t, r.metric("dropped_connections_total", dropNetwork), 0)
		equal(t, r.send(bomb).Flags, 0)
		contains(t, r.contact("127.0.0.1").Error, "--zabbix-max-frame")
		equal(t, strings.Count(r.logged(), "Zabbix exchange"), 1)

		large := slices.Concat([]byte("ZBXD\x05"), []byte{byte(len(heartbeat)), 15: 0}, []byte(heartbeat))
		equal(t, r.send(large).Flags, zabbix.Plain)
	})
}

func TestSlowCallersMakeRoom(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		var slow []net.Conn
		for range maxConnections {
			conn := r.connect()
			_, err := conn.Write([]byte("ZBXD\x01"))
			must(t, err)
			slow = append(slow, conn)
		}
		await(t, "an answer", func() bool { return r.ask(heartbeat) != "" })
		equal(t, receive(t, slow[0]).Flags, 0)
	})
}

func TestOtherCallersDoNotStarveProxies(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		for range cap(r.others.processors) {
			must(t, r.others.processors.acquire(t.Context()))
		}
		r.others.records.take(r.others.records.limit)
		defer r.others.records.give(r.others.records.limit)
		equal(t, r.data(records(990001, 1, 1)), acknowledged)
		for range cap(r.others.processors) {
			r.others.processors.release()
		}
		r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "zero-proxy"}}})
		equal(t, r.data(records(990001, 2, 2)), "")
		equal(t, r.metric("dropped_connections_total", dropBusy), 1)
	})
}

func TestAFloodOfNamesStaysBounded(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		began := time.Now()
		r.ask(`{"request":"proxy heartbeat","host":"ghost"}`)
		var flood sync.WaitGroup
		for i := range 2 * maxStrangers {
			flood.Go(func() { contains(t, r.ask(fmt.Sprintf(`{"request":"active checks","host":"h%d"}`, i)), "not found") })
		}
		flood.Wait()
		took := time.Since(began)
		paced := 10 * int(1+took/time.Second)
		reads, lines := int(r.cluster.reads.Load()), strings.Count(r.logged(), "Zabbix exchange")
		if reads > int(1+took/freshInterval) || lines > paced {
			t.Errorf("%d reads and %d log lines in %v", reads, lines, took)
		}
		_, unknown := r.Contacts()
		equal(t, len(unknown), maxStrangers+1)
		equal(t, r.contact("ghost").Peer, "127.0.0.1")
		r.ask(`{"request":"proxy heartbeat","host":"\u001b[2J"}`)
		equal(t, r.contact("?[2J").Requests, 1)
	})
}

func TestThePortClosesWithoutALeader(t *testing.T) {
	t.Parallel()
	simnet.RealTime(t, "a port that the server binds itself")
	r := newRig(t, Config{Port: Port{Address: "127.0.17.1:0"}}) // no other test takes a port at this address
	r.address = r.port.Addr().String()
	contains(t, r.ask(heartbeat), "success")
	r.cluster.cutOff.Store(true)
	await(t, "a closed port", func() bool {
		return strings.Contains(r.logged(), "closing the Zabbix port") && r.metric("port_open") == 0
	})
	if conn, err := simnet.Dial(t.Context(), r.address); err == nil {
		conn.Close()
		t.Error("the port still accepts")
	}
	r.cluster.cutOff.Store(false)
	await(t, "an open port", func() bool { return r.metric("port_open") == 1 })
	contains(t, r.ask(heartbeat), "success")
}
