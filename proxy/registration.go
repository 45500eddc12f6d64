package proxy

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wire"
)

// standing is the proxy's status on the keepers' list. A switch waits only for listed proxies, so
// an unlisted proxy must not write. Proxy.serving is true from an answer that lists the proxy until
// its removal.
type standing struct {
	status     string // ready, up or unreg
	registered bool   // the keepers have accepted a registration since the start or the last activation
	leaving    bool   // the keepers' answers must not put the proxy back in service
	left       bool   // leaving is final
	stopped    string // why stop_service has unregistered the proxy; empty: it has not
	// life rises when the proxy leaves or re-enters service. Answers to heartbeats of an earlier
	// life are ignored.
	life uint64
}

// Status returns ready, up or unreg.
func (p *Proxy) Status() string { return p.stand().status }

func (p *Proxy) stand() standing {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.standing
}

// registered records that the keepers accepted the registration.
func (p *Proxy) registered(life uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.standing.life == life {
		p.standing.registered = true
	}
}

// counted applies the status from a heartbeat's answer, and reports whether to obey the answer's
// grants.
func (p *Proxy) counted(life uint64, status string) bool {
	p.mu.Lock()
	s := &p.standing
	if s.life != life || s.leaving || s.status == api.StatusUnreg {
		p.mu.Unlock()
		return false
	}
	if status != "" && status != api.StatusUnreg {
		p.serving.Store(true)
		p.mu.Unlock()
		return true
	}
	p.serving.Store(false)
	s.life++
	if status == api.StatusUnreg {
		s.status = api.StatusUnreg
	} else { // the keepers dropped this proxy after a long silence
		s.status, s.registered = api.StatusReady, false
	}
	now := s.status
	p.mu.Unlock()

	p.log.Warn("this proxy is not on the keepers' list: writes are held", "status", now)
	p.stopGroups("not on the keepers' list")
	p.poke()
	return false
}

// becomeUp marks a listed proxy as up once it has a configuration.
func (p *Proxy) becomeUp(life uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.live.Load(); p.standing.life == life && p.standing.status == api.StatusReady && now.conf != nil {
		p.standing.status = api.StatusUp
		p.log.Info("up", "config", now.ConfigID)
		p.poke() // the keepers should know at once
	}
}

// stopGroups holds every host group. New ones start held.
func (p *Proxy) stopGroups(why string) {
	for _, g := range p.live.Load().groups {
		g.stop(why)
	}
}

// UnregisterProxyProcessor takes the proxy out of service until an activation. It answers after a
// drain, because later switches do not wait for this proxy. If the drain times out, the proxy stays
// in service.
func (p *Proxy) UnregisterProxyProcessor(ctx context.Context, _ *wire.Request, body api.UnregisterProxyRequest) (any, error) {
	p.turn.Lock()
	defer p.turn.Unlock()
	p.mu.Lock()
	p.standing.stopped = "" // stop_service must not bring back a proxy that an operator has unregistered
	if p.standing.status == api.StatusUnreg {
		p.mu.Unlock()
		return nil, nil
	}
	p.standing.leaving = true
	p.standing.life++
	p.mu.Unlock()
	p.serving.Store(false)
	p.stopGroups("being unregistered")
	err := p.drain(ctx)

	p.mu.Lock()
	p.standing.leaving = false
	if err == nil {
		p.standing.status = api.StatusUnreg
	}
	p.mu.Unlock()
	p.poke() // the next answer opens the groups again, or confirms that they are held
	if err != nil {
		p.log.Warn("not unregistered: writes go on", "error", err)
		return nil, api.Errorf(api.DrainTimeout, "this proxy goes on as before: %v", err)
	}
	p.log.Warn("unregistered: writes are held", "reason", clip.Head(body.Reason, maxConfError))
	return nil, nil
}

// drain drains all host groups concurrently, each within its drain timeout.
func (p *Proxy) drain(ctx context.Context) error {
	var (
		all  sync.WaitGroup
		mu   sync.Mutex
		errs []error
	)
	for _, g := range p.live.Load().groups {
		all.Go(func() {
			bounded, cancel := context.WithTimeout(ctx, g.drainBound())
			defer cancel()
			if err := g.gate.Drain(bounded); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (g *group) drainBound() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.drainTimeout
}

// ActivateProxyProcessor makes the proxy register and fetch its configuration again. An
// unregistered proxy resumes writing once a keeper lists it. A proxy in service keeps writing.
func (p *Proxy) ActivateProxyProcessor(context.Context, *wire.Request, api.ActivateProxyRequest) (any, error) {
	p.turn.Lock()
	defer p.turn.Unlock()
	p.reenter()
	p.log.Info("activated")
	return nil, nil
}

// reenter makes the proxy register again. The caller holds turn.
func (p *Proxy) reenter() {
	p.mu.Lock()
	p.standing.status, p.standing.registered, p.standing.stopped = api.StatusReady, false, ""
	p.standing.life++
	p.retry, p.confError = configRetry{}, "" // to be tried again
	p.mu.Unlock()
	p.poke()
}

// Leave unregisters the proxy for the rest of its run. Call it after the data plane has stopped,
// because switches must wait for this proxy until then. The keepers refuse to unregister the last
// proxy that is up.
func (p *Proxy) Leave(ctx context.Context, link Link, reason string) error {
	p.mu.Lock()
	p.standing.leaving, p.standing.left = true, true
	p.standing.life++
	p.mu.Unlock()
	p.serving.Store(false)
	p.stopGroups("leaving") // R5: release the lease
	if p.line.beside.Load() {
		p.line.beating.Lock()
		p.line.gone = true
		p.line.beating.Unlock()
	}
	request, last := api.ProxyUnregisterRequest{Reason: reason, Released: true}, confirmedIn(p.live.Load().groups)
	maps.DeleteFunc(last, func(_ string, c api.Confirmed) bool { return c.Position == "" })
	if len(last) > 0 {
		request.Confirmed = &last
	}
	return p.call(ctx, link, api.ProxyUnregister, request, nil)
}
