package monitor

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func newReporter(t *testing.T, cfg Config) *Reporter {
	cfg.Name, cfg.Prefix, cfg.Keepers, cfg.Refresh = "p1", "zero", cannedKeepers{}, time.Hour
	cfg.Dir, cfg.BufferBytes, cfg.Logger = t.TempDir(), 1<<20, hclog.NewNullLogger()
	r := New(cfg)
	r.dial = simnet.Dial
	return r
}

// start runs a reporter whose disk holds a backlog of values.
func start(t *testing.T, cfg Config, backlog int) *Reporter {
	r := newReporter(t, cfg)
	openBuffer(r.buffer.dir, 1<<20).add(someValues(backlog))
	var running sync.WaitGroup
	running.Go(func() { r.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return r
}

func listen(t *testing.T) net.Listener {
	ln, err := simnet.Listen("127.0.0.1:0")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // bounds Accept
	t.Cleanup(cancel)
	context.AfterFunc(ctx, func() { ln.Close() })
	return ln
}

func send(t *testing.T, conn net.Conn, body string) {
	t.Helper()
	_, err := conn.Write(zabbix.Encode(zabbix.Plain, []byte(body)))
	must(t, err)
}

// receive returns nil if the peer closes the connection.
func receive(t *testing.T, conn net.Conn) *zabbix.Message {
	t.Helper()
	frame, err := zabbix.Limits{}.Receive(conn)
	if err != nil {
		return nil
	}
	m, err := zabbix.Parse(frame.Body)
	must(t, err)
	return m
}

// poll plays a server's call to a passive proxy. It returns after the proxy has closed the connection.
func poll(t *testing.T, ln net.Listener, request, acknowledgement string) *zabbix.Message {
	t.Helper()
	conn, err := simnet.Dial(t.Context(), ln.Addr().String())
	must(t, err)
	defer conn.Close()
	send(t, conn, request)
	m := receive(t, conn)
	if acknowledgement != "" {
		send(t, conn, acknowledgement)
		receive(t, conn)
	}
	return m
}

func TestActiveDelivery(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		standby, ln := listen(t), listen(t)
		go func() {
			for conn, err := standby.Accept(); err == nil; conn, err = standby.Accept() {
				conn.Close()
			}
		}()
		start(t, Config{Servers: []string{standby.Addr().String(), ln.Addr().String()}}, maxBatch+1)
		next := func(answer string) *zabbix.Message {
			for {
				conn, err := ln.Accept()
				must(t, err)
				t.Cleanup(func() { conn.Close() })
				if m := receive(t, conn); m.Request == zabbix.ProxyData { // the request for the configuration hangs
					send(t, conn, answer)
					return m
				}
			}
		}
		first := next(`{"response":"failed","info":"proxy \"p1\" not found"}`)
		same(t, "first report", []any{first.Host, len(first.Session), len(first.History), first.More, first.ProxyDelay > 0}, []any{"p1", 32, maxBatch, 1, true})
		again := next(`{"response":"success","upload":"disabled"}`)
		same(t, "repeated report", []any{again.Session, again.History}, []any{first.Session, first.History})
		same(t, "values without upload", len(next(`{"response":"success"}`).History), 0)
		same(t, "values after an answer that leaves upload unchanged", len(next(`{"response":"success","upload":"enabled"}`).History), 0)
		last := next(`{"response":"success"}`)
		same(t, "last report", []int{len(last.History), last.More}, []int{1, 0})
	})
}

func TestPassiveDelivery(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const data, tasks, success = `{"request":"proxy data"}`, `{"request":"proxy tasks"}`, `{"response":"success"}`
		ln := listen(t)
		r := start(t, Config{Listener: ln, From: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}, 3)
		for _, bad := range []string{"", "[", `{"request":"sender data"}`} {
			same(t, "answer to "+bad, poll(t, ln, bad, ""), nil)
		}
		for _, answer := range []string{"", "[", "{}", `{"response":"failed"}`, success} {
			same(t, "values before "+answer, len(poll(t, ln, data, answer).History), 3)
		}
		same(t, "contact", reading(t, r.metrics.contact) > 0, true)
		command := `{"response":"success","tasks":[{"type":2,"clock":1,"ttl":600,"command":"true","parent_taskid":9,"hostid":1}]}`
		same(t, "values after the acknowledgement", len(poll(t, ln, data, command).History), 0)
		result := poll(t, ln, tasks, success).Tasks[0]
		same(t, "result", []int{int(result.ParentID), result.Status}, []int{9, -1})
		same(t, "results after the acknowledgement", len(poll(t, ln, tasks, success).Tasks), 0)

		same(t, "configuration", poll(t, ln, `{"request":"proxy config","data":`+testConfig+`}`, "").Response, zabbix.Success)
		for _, bad := range []string{`,"data":{}`, `,"data":{"full_sync":1,"data":{}}`} {
			same(t, "configuration "+bad, poll(t, ln, `{"request":"proxy config"`+bad+`}`, "").Response, zabbix.Failed)
		}
		same(t, "items", reading(t, r.metrics.items), 9)
	})
}

func TestPassiveRefusesOtherSources(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		ln := listen(t)
		start(t, Config{Listener: ln, From: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}, 1)
		conn, err := simnet.Dial(t.Context(), ln.Addr().String())
		must(t, err)
		defer conn.Close()
		if _, err := conn.Write(zabbix.Encode(zabbix.Plain, []byte(`{"request":"proxy data"}`))); err != nil {
			t.Log("closed before the request:", err)
		}
		same(t, "answer", receive(t, conn), nil)
	})
}

func TestSchedule(t *testing.T) {
	r := newReporter(t, Config{})
	round := func(second int64) (valuesInterfacesHosts []int) {
		now, c := time.Unix(20_000*86400+second, 0), r.collector
		c.follow(testPlan(t))
		p, due := c.takeDue(now)
		c.record(c.surveyor.survey(t.Context()), p, due, now)
		m := r.outbox.report(now, true)
		r.outbox.acknowledge(m, now)
		return []int{len(m.History), len(m.Availability), len(m.Registrations)}
	}
	same(t, "at the start", round(0), []int{9, 1, 9})
	same(t, "unsupported", reading(t, r.metrics.unsupported), 6)
	same(t, "in the same second", round(0), []int{0, 0, 0})
	same(t, "a second later", round(1), []int{1, 0, 0})
	must(t, r.takeAnswer(&zabbix.Message{}, &zabbix.Message{Response: zabbix.Success, Tasks: []zabbix.Task{{Type: zabbix.TaskCheckNow, ItemID: 4}}}))
	same(t, "after check now", round(1), []int{1, 0, 0})
	same(t, "after the refresh interval", round(3600), []int{7, 1, 9})
	same(t, "after the clock is set back", round(-1)[0], 9)
}
