package tunnel

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// The longest pause between two attempts to log in. Clients without transfers leave room for the others.
	retryMost     = time.Second
	retryMostIdle = 5 * time.Second
	// settled is the age at which a login no longer counts as a failed attempt.
	settled = time.Second
	// tokenTries covers a rotation that is committed between the attempts: new token, old token, new token.
	tokenTries = 3
)

// fatal marks an error that another attempt cannot fix.
type fatal struct{ error }

// presence keeps a client logged in.
type presence struct {
	*Client
	instance string
	attempt  uint64
	failures int                    // since the last settled login
	refusals int                    // of tokens, since the last login
	warned   map[api.Code]time.Time // by code, so that an unreachable node does not hide a refusal
}

func (p *presence) keep() error {
	for p.ctx.Err() == nil {
		news, in := p.news.next(), p.current.Load()
		var err error
		switch {
		case in != nil && in.ctx.Err() != nil:
			err = p.lose(in)
		case in == nil || p.shouldLeave(in):
			err = p.replace(in)
		default:
			p.await(news)
			if time.Since(in.since) > settled {
				p.failures = 0
			}
		}
		if final, ok := errors.AsType[fatal](err); ok {
			return final.error
		}
		if code, _ := api.CodeOf(err); err != nil && p.ctx.Err() == nil && time.Since(p.warned[code]) > warnPeriod {
			p.warned[code] = time.Now()
			p.report.log.Warn("cannot log in; trying again", "error", err)
		}
	}
	return nil
}

// shouldLeave reports whether another node would serve better. A draining node serves as long as there is no other.
func (p *presence) shouldLeave(in *login) bool {
	return in.whyLeave() != "" && len(p.nodes.others(in.fingerprint)) > 0
}

// lose handles the end of the current login.
func (p *presence) lose(in *login) error {
	p.current.Store(nil)
	reason, told := in.goodbye.Load().(string)
	if !told {
		reason = fmt.Sprint("the connection ended: ", in.Err())
		p.nodes.blame(in.address)
	}
	p.report.event(Event{Kind: Offline, NodeID: in.NodeID, ConnectionID: in.ConnectionID, Epoch: in.Epoch, Reason: reason})
	if reason == protocol.Displaced {
		return fatal{ErrDisplaced}
	}
	return nil
}

// replace makes one attempt at a new login. The old login may be nil, and serves until the attempt succeeds.
func (p *presence) replace(old *login) error {
	if p.failures++; p.failures > 1 {
		most := retryMost
		if last := p.newest.Load(); last != nil && !last.inUse() {
			most = retryMostIdle
		}
		wait.Sleep(p.ctx, backoff(p.failures-2, most))
	}
	if old != nil && (old.ctx.Err() != nil || !p.shouldLeave(old)) {
		return nil
	}
	reason := old.whyLeave()
	p.moving.Store(true)
	defer p.news.announce()
	defer p.moving.Store(false)
	l, err := p.nextLink(old)
	if err != nil {
		return err
	}
	if old != nil && old.Err() == nil && old.whyLeave() == "" { // the other node was no faster
		l.Stop(nil)
		return nil
	}
	in, err := p.logIn(l)
	if err != nil {
		l.Close()
		p.nodes.blame(l.address)
		if l.goodbye.Load() == protocol.Displaced {
			return fatal{ErrDisplaced}
		}
		return err
	}
	p.refusals = 0
	clear(p.warned)
	p.current.Store(in)
	p.report.event(Event{Kind: Online, NodeID: in.NodeID, Address: l.address, ConnectionID: in.ConnectionID, Epoch: in.Epoch, Reason: reason})
	p.tasks.Go(func() { p.follow(in) })
	if old != nil {
		p.tasks.Go(old.retire)
	}
	return nil
}

// nextLink returns the standby tunnel, or else a new tunnel. Neither leads to the node of old.
func (p *presence) nextLink(old *login) (*link, error) {
	except := ""
	if old != nil {
		except = old.fingerprint
	}
	if l := p.standby.Swap(nil); l != nil {
		// If this host's network has changed, the standby is as silent as the login.
		if l.Err() == nil && p.nodes.suits(l.fingerprint, except) && (old == nil || l.ping(l.patience) == nil) {
			return l, nil
		}
		l.Stop(nil)
	}
	return p.connect(except)
}

func (p *presence) logIn(l *link) (*login, error) {
	if p.file.get().ClientID == "" {
		if err := p.register(l); err != nil {
			return nil, err
		}
	}
	p.attempt++
	id := p.file.get()
	request := protocol.LoginRequest{ClientID: id.ClientID, Token: id.token(p.refusals), Instance: p.instance, Attempt: p.attempt, Version: p.opts.Version}
	request.NamesListeners, request.ChecksTargets = true, true
	var answer protocol.LoginAnswer
	err := l.call(protocol.Login, protocol.Terminal(id.ClientID), request, &answer)
	if errors.Is(err, api.ErrUnauthenticated) {
		if p.refusals++; p.refusals >= tokenTries {
			err = fatal{fmt.Errorf("%w: %w; if client %s was deleted, run `zeroctl tunnel reset --dir %s` to register again", ErrRefused, err, id.ClientID, p.opts.Dir)}
		}
	}
	if err != nil {
		return nil, err
	}
	p.trust(l) // a client.json may come without nodes
	in := newLogin(l, p.opts.route, id.ClientID, answer)
	p.newest.Store(in)
	if err := p.file.update(func(id *Identity) {
		if id.Token == request.Token {
			id.PreviousToken = ""
		}
	}); err != nil {
		p.report.warn("cannot remove the previous token", "error", err)
	}
	return in, p.refresh(in)
}

// trust pins the first node that has accepted a client without pins.
func (p *presence) trust(l *link) {
	if len(p.nodes.pins()) == 0 {
		p.report.log.Warn("trusting this node on first use: compare its fingerprint with `zeroctl node list`", "node", l.address, "fingerprint", l.fingerprint)
		p.nodes.set([]protocol.Node{{Address: l.address, Fingerprint: l.fingerprint}})
	}
}

func (p *presence) register(l *link) error {
	id := Identity{Addresses: p.nodes.given, Nodes: []protocol.Node{{Address: l.address, Fingerprint: l.fingerprint}}}
	err := l.call(protocol.Register, nil, protocol.RegisterRequest{Name: p.opts.Name, EnrolKey: p.opts.EnrolKey}, &id.Identity)
	if errors.Is(err, api.ErrUnauthenticated) || errors.Is(err, api.ErrBadRequest) || errors.Is(err, &api.Error{Code: api.BadJoinToken}) {
		return fatal{fmt.Errorf("%w: %w", ErrRefused, err)}
	}
	if err != nil {
		return err
	}
	if err := p.file.update(func(stored *Identity) { *stored = id }); err != nil {
		return fatal{fmt.Errorf("store the identity of the new client %s: %w", id.ClientID, err)}
	}
	p.trust(l)
	p.report.event(Event{Kind: Registered})
	return nil
}
