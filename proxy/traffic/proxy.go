package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/pires/go-proxyproto"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
)

// recheckTimeout bounds the wait for the leader before a refusal is final.
const recheckTimeout = 500 * time.Millisecond

// Directory is the proxy's replica of the services. [directory.Directory] implements it.
type Directory interface {
	Service(name string) *api.Service
	Sync(ctx context.Context) error
	Subscribe(func(directory.Update)) (cancel func())
}

// Config configures a [Proxy]. Only Files may be nil.
type Config struct {
	Directory Directory
	Check     func(netip.AddrPort) error // guards each resolved target
	Files     *relay.Files               // each target takes one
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

// Close resets all relays and waits for them. Every call of Serve must have returned.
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
	if err != nil {
		p.refuse(c, nil, badFrame, "error", err)
		return
	}
	t, why := p.admit(q, c.Source().Addr())
	if why != admitted && why != tooMany && p.catchUp(ctx) {
		t, why = p.admit(q, c.Source().Addr())
	}
	if why != admitted {
		p.refuse(c, t.service, why)
		return
	}
	p.open.Add(1)
	c.Established()
	p.forward(c, t, c.Arrived > q.size)
}

func (p *Proxy) admit(q request, source netip.Addr) (ticket, reason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.current(q.service); s != nil {
		return s.admit(q, source)
	}
	return ticket{}, noService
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

// forward starts the relay of an admitted connection. Its target holds one descriptor of the budget.
func (p *Proxy) forward(c *ingress.Conn, t ticket, dataWaits bool) {
	s, address := t.service, t.target
	if !p.cfg.Files.Take(1) {
		p.release(s)
		p.refuse(c, s, tooMany, "target", address, "error", errNoFiles)
		return
	}
	p.relays.Add(1)
	done := func(err error) {
		defer p.relays.Done()
		p.cfg.Files.Give(1)
		p.release(s)
		switch {
		case errors.Is(err, relay.ErrForbidden):
			p.refuse(c, s, forbidden, "target", address, "error", err)
		case errors.Is(err, relay.ErrNotConnected):
			p.refuse(c, s, unreachable, "target", address, "error", err)
		case err != nil:
			s.resets.Add(1)
			s.log.Debug("reset a connection", "source", c.Source(), "reason", err)
		}
		_ = c.Close() // returns the client's descriptor to the budget
	}
	target := relay.Target{Address: address, Check: p.cfg.Check, Eager: dataWaits, Reached: func() { s.relayed.Add(1) }}
	if t.proxyProtocol != 0 {
		var err error
		if target.Preamble, err = proxyproto.HeaderProxyFromAddrs(byte(t.proxyProtocol), c.RemoteAddr(), c.LocalAddr()).Format(); err != nil {
			done(fmt.Errorf("%w: make the PROXY header: %w", relay.ErrNotConnected, err))
			return
		}
	}
	relay.Forward(t.ctx, c.TCPConn, target, t.options, done)
}

// refuse closes a connection. s is nil for an unknown service, whose name may be a misplaced secret.
func (p *Proxy) refuse(c *ingress.Conn, s *service, why reason, details ...any) {
	counts, log := &p.strangers, p.cfg.Logger
	if s != nil {
		counts, log = &s.refusals, s.log
	}
	counts.note(log, why, c.Source(), details)
	_ = c.Close()
}
