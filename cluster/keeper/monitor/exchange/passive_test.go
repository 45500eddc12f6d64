package exchange

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// passive lets a test play a passive proxy, one call at a time.
type passive struct {
	*rig
	listener net.Listener
}

// poll makes zero-proxy passive, and starts the leader's polls.
func (r *rig) poll(l net.Listener, p fsm.MonitorProxy) passive {
	p.Name, p.Address, p.Commands = "zero-proxy", l.Addr().String(), true
	r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{p}})
	r.running.Go(func() { r.Poll(r.t.Context()) })
	return passive{r, l}
}

func (p passive) next() (net.Conn, *zabbix.Frame) {
	p.t.Helper()
	defer time.AfterFunc(patience, func() { p.listener.Close() }).Stop()
	conn, err := p.listener.Accept()
	must(p.t, err)
	p.t.Cleanup(func() { conn.Close() })
	return conn, receive(p.t, conn)
}

func (p passive) expect(request string) net.Conn {
	p.t.Helper()
	conn, f := p.next()
	contains(p.t, string(f.Body), `{"request":"`+request+`"`)
	return conn
}

// reply sends members, and returns the acknowledgement.
func (p passive) reply(conn net.Conn, members ...string) string {
	return string(p.replay(conn, zabbix.Encode(zabbix.Compressed, []byte("{"+strings.Join(append(members, `"version":"6.0.14"}`), ",")))).Body)
}

func (p passive) replay(conn net.Conn, frame []byte) *zabbix.Frame {
	_, err := conn.Write(frame)
	must(p.t, err)
	return receive(p.t, conn)
}

const (
	success = `"response":"success"`
	never   = 1 << 20
)

func TestCapturedPassiveProxy(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		tables := r.config()
		r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "frozen", Address: listen(t).Addr().String()}}})
		p := r.poll(listen(t), fsm.MonitorProxy{ConfigEveryS: 1, DataEveryS: 1})
		for range 2 {
			conn, request := p.next()
			matches(t, request, "passive-data-request")
			matches(t, p.replay(conn, load(t, "passive-data-response-history").frame), "passive-data-ack")
			conn, request = p.next()
			equal(t, string(request.Body), `{"request":"proxy config","data":`+tables+`}`)
			p.replay(conn, load(t, "passive-config-response").frame)
		}
	})
}

func TestPassiveSchedule(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		p := newRig(t, Config{AllowCommands: true}).poll(listen(t), fsm.MonitorProxy{ConfigEveryS: never, DataEveryS: never})
		p.expect(zabbix.ProxyData).Close()
		conn := p.expect(zabbix.ProxyData)
		contains(t, p.contact("zero-proxy").Error, "Server lists every keeper")
		contains(t, p.reply(conn, records(990001, 1, 1), `"more":1`), success)
		equal(t, p.values(990001), "1")
		p.reply(p.expect(zabbix.ProxyConfig), success)

		// A full history acknowledges nothing, and the tasks go on.
		conn = p.expect(zabbix.ProxyData)
		p.disk.full.Store(true)
		contains(t, p.reply(conn, records(990001, 2, 2)), `"failed"`)
		id := p.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "uptime"}})
		conn = p.expect(zabbix.ProxyTasks)
		p.disk.full.Store(false)
		contains(t, p.reply(conn), success, "uptime")

		// A restarted proxy gets its configuration at once.
		p.reply(p.expect(zabbix.ProxyData), records(990001, 2, 2), `"session":"`+token+`"`)
		equal(t, p.values(990001), "1|2")
		p.reply(p.expect(zabbix.ProxyConfig), success)
		p.reply(p.expect(zabbix.ProxyTasks), fmt.Sprintf(`"tasks":[{"type":3,"status":0,"info":"up","parent_taskid":%d}]`, id))
		equal(t, p.outcome(id), "done: up")

		// A change is sent at once, and a new address ends the waiting call.
		conn = p.expect(zabbix.ProxyTasks)
		p.put(fsm.PutMonitor{Macros: []fsm.MonitorMacro{{Name: "{$A}"}}})
		p.reply(conn)
		conn = p.expect(zabbix.ProxyConfig)
		p.listener = listen(t)
		p.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "zero-proxy", Address: p.listener.Addr().String()}}})
		equal(t, receive(t, conn).Flags, 0)
		p.expect(zabbix.ProxyData)
	})
}
