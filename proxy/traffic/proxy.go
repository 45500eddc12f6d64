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
	client := relay.Direct(c)
	q, err := p.requests.read(client, c.Head[:])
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
	target, why, err := p.connect(ctx, c, t, c.Arrived > q.size)
	if err != nil {
		p.release(t.service)
		p.refuse(c, t.service, why, "target", t.target, "error", err)
		return
	}
	s := t.service
	s.relayed.Add(1)
	p.relays.Add(1)
	relay.Start(t.ctx, client.(relay.Conn), target, t.options, func(err error) {
		defer p.relays.Done()
		p.cfg.Files.Give(1)
		p.release(s)
		if err != nil {
			s.resets.Add(1)
			s.log.Debug("reset a connection", "source", c.Source(), "reason", err)
		}
	})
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

// connect dials the ticket's target, which then holds one descriptor of the budget.
func (p *Proxy) connect(ctx context.Context, c *ingress.Conn, t ticket, dataWaits bool) (relay.Conn, reason, error) {
	if !p.cfg.Files.Take(1) {
		return nil, tooMany, errNoFiles
	}
	target, err := relay.DialTCP(ctx, t.target, p.cfg.Check, dataWaits || t.proxyProtocol != 0)
	if err == nil && t.proxyProtocol != 0 { // the header fits an empty send buffer, so the write cannot block
		if _, err = proxyproto.HeaderProxyFromAddrs(byte(t.proxyProtocol), c.RemoteAddr(), c.LocalAddr()).WriteTo(target); err != nil {
			relay.Reset(target)
			err = fmt.Errorf("send the PROXY header: %w", err)
		}
	}
	if err == nil {
		return target, admitted, nil
	}
	p.cfg.Files.Give(1)
	if errors.Is(err, relay.ErrForbidden) {
		return nil, forbidden, err
	}
	return nil, unreachable, err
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
