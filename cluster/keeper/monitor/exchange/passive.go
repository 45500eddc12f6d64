package exchange

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// configRetryTicks is the pause after a configuration that could not be sent.
const configRetryTicks = 5

// Poll polls the passive proxies until ctx ends. Only the leader calls it.
// Each proxy has its own goroutine, so a dead proxy delays no other.
func (s *Server) Poll(ctx context.Context) {
	type target struct{ name, address, subject string }
	var running sync.WaitGroup
	defer running.Wait()
	pollers := make(map[target]context.CancelFunc)
	for alive := true; alive; alive = wait.Sleep(ctx, s.tick) {
		state := s.cfg.Cluster.State()
		for t, stop := range pollers {
			if p := state.MonitorProxy(t.name); p == nil || t != (target{p.Name, p.Address, p.Subject}) {
				stop()
				delete(pollers, t)
			}
		}
		for _, p := range state.MonitorProxies() {
			if t := (target{p.Name, p.Address, p.Subject}); p.Address != "" && pollers[t] == nil {
				ctx, stop := context.WithCancel(ctx)
				pollers[t] = stop
				running.Go(func() { (&poller{server: s}).run(ctx, p.Name) })
			}
		}
	}
}

// poller is the leader's conversation with one passive proxy.
type poller struct {
	server     *Server
	version    version   // in the proxy's last answer
	session    string    // changes when the proxy restarts
	drained    time.Time // when the proxy last had no more data
	configured time.Time
	revision   uint64    // of the configuration that the proxy has
	retry      time.Time // no configuration is sent before this time
}

// run calls the proxy at every tick: for its data if that is due, and otherwise for its tasks.
func (p *poller) run(ctx context.Context, name string) {
	s := p.server
	for ctx.Err() == nil {
		began, more := time.Now(), false
		if proxy := s.cfg.Cluster.State().MonitorProxy(name); proxy != nil && proxy.Address != "" {
			more = p.round(ctx, proxy, began)
		}
		if !more {
			wait.Sleep(ctx, s.tick-time.Since(began))
		}
	}
}

// round asks for data first, because the answer tells which version the configuration must have.
func (p *poller) round(ctx context.Context, proxy *fsm.MonitorProxy, now time.Time) (more bool) {
	s := p.server
	due := func(last time.Time, everyS int) bool { return now.Sub(last) >= time.Duration(everyS)*s.tick }
	request := zabbix.ProxyTasks
	if due(p.drained, proxy.DataEveryS) && !s.paused(proxy.Name) {
		request = zabbix.ProxyData
	}
	m, err := p.fetch(ctx, proxy, request)
	p.record(ctx, proxy, request, m, err)
	if m == nil {
		return false
	}
	if err == nil && request == zabbix.ProxyData {
		if more = m.More != 0 && len(m.History)+len(m.Discovery)+len(m.Registrations) > 0; !more {
			p.drained = now
		}
	}
	p.version = parseVersion(m.Version)
	if m.Session != "" && m.Session != p.session { // the proxy may have lost its database
		p.session, p.configured = m.Session, time.Time{}
	}
	changed := p.revision != s.cfg.Cluster.State().MonitorRevision()
	if (changed || due(p.configured, proxy.ConfigEveryS)) && now.After(p.retry) && !refused(err) {
		m, err := p.configure(ctx, proxy.Name)
		p.record(ctx, proxy, zabbix.ProxyConfig, m, err)
		if err == nil {
			p.configured = now
		} else {
			p.retry = time.Now().Add(configRetryTicks * s.tick)
		}
	}
	return more
}

func (p *poller) record(ctx context.Context, proxy *fsm.MonitorProxy, request string, m *zabbix.Message, err error) {
	if ctx.Err() != nil {
		return
	}
	p.server.metrics.request(request, err)
	if err != nil {
		p.server.contacts.trouble(proxy.Name, caller{}, fmt.Errorf("%s at %s: %w", request, proxy.Address, err))
		return
	}
	p.server.contacts.served(proxy.Name, proxy.Address, request, m)
}

// fetch stores the proxy's answer, and then acknowledges it on the same connection.
// The message is nil if the proxy gave no data.
func (p *poller) fetch(ctx context.Context, proxy *fsm.MonitorProxy, request string) (*zabbix.Message, error) {
	s := p.server
	l, err := s.dial(ctx, proxy)
	if err != nil {
		return nil, err
	}
	defer l.close()
	l.parts = func(m *zabbix.Message) error { return s.takePart(ctx, l, proxy.Name, m) }
	m, err := ask(l, &zabbix.Message{Request: request})
	if err != nil {
		if request == zabbix.ProxyData && blocks(err) {
			s.backlogs.fail(proxy.Name, err)
		}
		return nil, err
	}
	listening, stop := context.WithTimeout(ctx, taskTimeout) // a task in a late acknowledgement would be lost
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	if err := s.take(ctx, proxy.Name, m); err != nil {
		return m, cmp.Or(err, l.send(zabbix.Compressed, failure(err)))
	}
	return m, l.send(zabbix.Compressed, &zabbix.Message{Response: zabbix.Success, Tasks: s.tasksFor(listening, proxy.Name, parseVersion(m.Version))})
}

func (p *poller) configure(ctx context.Context, name string) (*zabbix.Message, error) {
	s := p.server
	work, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	state, err := s.fresh.read(work)
	if err != nil {
		return nil, err
	}
	proxy := state.MonitorProxy(name)
	if proxy == nil || proxy.Address == "" {
		return nil, errors.New("the proxy was removed or made active")
	}
	var tables json.RawMessage
	if p.version != version70 { // a 7.0 proxy first says whether it needs any
		if tables, err = s.configuration(work, state, proxy, p.version); err != nil {
			return nil, err
		}
	}
	l, err := s.dial(ctx, proxy)
	if err != nil {
		return nil, err
	}
	defer l.close()
	var m *zabbix.Message
	if tables == nil {
		m, err = s.offerUpdate(work, l, state, proxy)
	} else {
		m, err = ask(l, &zabbix.Message{Request: zabbix.ProxyConfig, Data: tables})
	}
	if err != nil {
		return nil, err
	}
	if m.Response != zabbix.Success {
		return nil, errors.New("the proxy did not confirm the configuration")
	}
	p.revision = state.MonitorRevision()
	return m, nil
}

// dialProxy connects to a passive proxy. It is a variable so that tests can use a network in memory.
var dialProxy = func(ctx context.Context, proxy *fsm.MonitorProxy) (net.Conn, error) {
	return resolve.Dialer{Net: net.Dialer{Timeout: handshakeTimeout}, Proves: proxy.Subject != ""}.DialContext(ctx, "tcp", proxy.Address)
}

func (s *Server) dial(ctx context.Context, proxy *fsm.MonitorProxy) (*link, error) {
	s.switches.wait(ctx, s.cfg.Cluster.State())
	deadline := time.Now().Add(handshakeTimeout)
	conn, err := dialProxy(ctx, proxy)
	if err != nil {
		return nil, err
	}
	l := s.proxies.open(ctx, conn)
	if proxy.Subject == "" {
		return l, nil
	}
	if err = conn.SetDeadline(deadline); err == nil {
		conn, err = s.credentials.connect(l.conn, proxy.Subject)
	}
	if err != nil {
		l.close()
		return nil, err
	}
	l.conn = conn
	return l, nil
}

func ask(l *link, request *zabbix.Message) (*zabbix.Message, error) {
	if err := l.send(zabbix.Compressed, request); err != nil {
		return nil, err
	}
	m, err := l.receive()
	switch {
	case errors.Is(err, io.EOF):
		return nil, errors.New("the proxy gave no answer; check its ProxyMode and TLSAccept, and that Server lists every keeper")
	case err != nil:
		return nil, err
	case m.Response == zabbix.Failed:
		return nil, fmt.Errorf("the proxy refused: %.128s", m.Info)
	}
	return m, nil
}
