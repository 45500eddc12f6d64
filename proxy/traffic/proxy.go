package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/trust"
)

// recheckTimeout bounds the wait for the leader before a refusal is final.
const recheckTimeout = 500 * time.Millisecond

// Directory is the proxy's replica of the services. [directory.Directory] implements it.
type Directory interface {
	Service(name string) *api.Service
	Sync(ctx context.Context) error
	Subscribe(func(directory.Update)) (cancel func())
}

// Config configures a [Proxy]. Only Files and Trust may be nil.
type Config struct {
	Directory Directory
	Check     func(netip.AddrPort) error // guards each resolved target
	Files     *relay.Files               // each target takes one
	Trust     *trust.Holder              // its identity serves TLS
	Logger    hclog.Logger
}

// Proxy relays clients to the hosts of services.
type Proxy struct {
	cfg         Config
	unsubscribe func()
	requests    requestReader
	strangers   refusals // of connections that named no existing service
	relays      sync.WaitGroup
	open        atomic.Int64

	mu       sync.Mutex
	services map[string]*service
}

// New returns a proxy. Call it before the directory runs.
func New(cfg Config) *Proxy {
	p := &Proxy{cfg: cfg, services: make(map[string]*service)}
	p.unsubscribe = cfg.Directory.Subscribe(func(u directory.Update) {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, change := range u.Services {
			p.current(cmp.Or(change.New, change.Old).Name)
		}
	})
	return p
}

// Open returns the number of admitted connections.
func (p *Proxy) Open() int { return int(p.open.Load()) }

// Close resets all relays and waits for them. Every call of Serve and Express must have returned.
func (p *Proxy) Close() {
	p.unsubscribe()
	p.mu.Lock()
	for _, s := range p.services {
		s.cut(errStopping)
	}
	p.mu.Unlock()
	p.relays.Wait()
}

// current returns a service in the directory's latest version, or nil. It needs mu.
func (p *Proxy) current(name string) *service {
	row, s := p.cfg.Directory.Service(name), p.services[name]
	if row == nil {
		if s != nil {
			s.cut(errDeleted)
			delete(p.services, name)
		}
		return nil
	}
	if s == nil {
		s = newService(p.cfg.Logger.With("service", name))
		p.services[name] = s
	}
	s.follow(row)
	return s
}

// Serve is the [ingress.Handler] for op 1. It returns once the relay runs.
func (p *Proxy) Serve(ctx context.Context, c *ingress.Conn) {
	q, err := p.requests.read(relay.Direct(c), c.Head[:])
	t, ok := p.welcome(ctx, c, q, err)
	if !ok {
		return
	}
	client, err := relay.Adopt(c.TCPConn)
	if err != nil {
		p.release(t.service)
		if !errors.Is(err, net.ErrClosed) { // the port has counted its own eviction
			p.refused(c.Source(), t.service, tooMany, "error", err)
		}
		c.Close()
		return
	}
	client.Peer = c.Source()
	p.forward(client, c.Local, t, c.Arrived > q.size, func() { c.Close() })
}

// welcome admits a connection, or closes it. unread is the error of reading its request.
func (p *Proxy) welcome(ctx context.Context, c *ingress.Conn, q request, unread error) (_ ticket, ok bool) {
	if unread != nil {
		p.refused(c.Source(), nil, badFrame, "error", unread)
		c.Close()
		return ticket{}, false
	}
	t, why := p.admit(q, c.Source().Addr())
	if why != admitted && why != tooMany && p.catchUp(ctx) {
		t, why = p.admit(q, c.Source().Addr())
	}
	if why != admitted {
		p.refused(c.Source(), t.service, why)
		c.Close()
		return ticket{}, false
	}
	c.Established()
	return t, true
}

// Express is the shortcut of [ingress.Config]. It leaves every connection that it cannot admit to Serve.
func (p *Proxy) Express(a ingress.Arrival) bool {
	q, err := decode(a.Frame)
	if err != nil {
		return false
	}
	t, why := p.admit(q, a.Peer.Addr())
	if why != admitted {
		return false
	}
	a.Skip(a.Frame)
	p.forward(a.Bare, a.Local, t, a.More, a.Release)
	return true
}

// admit checks a request. An admitted connection counts as open until release.
func (p *Proxy) admit(q request, source netip.Addr) (ticket, reason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.current(q.service)
	if s == nil {
		return ticket{}, noService
	}
	t, why := s.admit(q, source)
	if why == admitted {
		p.open.Add(1)
	}
	return t, why
}

func (p *Proxy) release(s *service) {
	s.open.Add(-1)
	p.open.Add(-1)
}

// catchUp reports whether the directory now has every change that the leader has acknowledged.
func (p *Proxy) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	return p.cfg.Directory.Sync(ctx) == nil
}

var errNoFiles = errors.New("no file descriptor is free: raise the open-file limit")

// forward starts the relay of an admitted connection, and calls closed after its end. The target holds one descriptor of the budget.
func (p *Proxy) forward(client relay.Bare, local func() netip.AddrPort, t ticket, dataWaits bool, closed func()) {
	s, address, hasFile := t.service, t.target, p.cfg.Files.Take(1)
	p.relays.Add(1)
	done := func(err error) {
		defer p.relays.Done()
		if hasFile {
			p.cfg.Files.Give(1)
		}
		closed()
		p.finish(client.Peer, s, address, err)
	}
	preamble, err := proxyHeader(t.proxyProtocol, client.Peer, local)
	if !hasFile {
		err = errNoFiles
	}
	if err != nil {
		client.Close()
		go done(err) // the log may block
		return
	}
	target := relay.Target{Address: address, Check: p.cfg.Check, Lane: &s.lane, Preamble: preamble, Eager: dataWaits, Reached: func() { s.relayed.Add(1) }}
	relay.Forward(t.ctx, client, target, t.options, done)
}

// finish follows the end of an admitted connection.
func (p *Proxy) finish(source netip.AddrPort, s *service, address string, err error) {
	p.release(s)
	switch {
	case err == errNoFiles:
		p.refused(source, s, tooMany, "target", address, "error", err)
	case errors.Is(err, relay.ErrForbidden):
		p.refused(source, s, forbidden, "target", address, "error", err)
	case errors.Is(err, relay.ErrNotConnected):
		p.refused(source, s, unreachable, "target", address, "error", err)
	case err != nil:
		s.resets.Add(1)
		s.log.Debug("reset a connection", "source", source, "reason", err)
	}
}

// proxyHeader names the client in a version of the PROXY protocol. Version 0 has no header.
func proxyHeader(version int, source netip.AddrPort, local func() netip.AddrPort) ([]byte, error) {
	if version == 0 {
		return nil, nil
	}
	header, err := ingress.ProxyHeader(version, source, local())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", relay.ErrNotConnected, err)
	}
	return header, nil
}

// refused counts and logs a refusal. s is nil for an unknown service, whose name may be a misplaced secret.
func (p *Proxy) refused(source netip.AddrPort, s *service, why reason, details ...any) {
	counts, log := &p.strangers, p.cfg.Logger
	if s != nil {
		counts, log = &s.refusals, s.log
	}
	counts.note(log, why, source, details)
}
