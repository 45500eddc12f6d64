package traffic

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
)

// Why the proxy resets a running relay.
var (
	errStopping = errors.New("the proxy is stopping")
	errDeleted  = errors.New("the service was deleted")
	errRevoked  = errors.New("the token was revoked")
)

// service is what one proxy keeps for a service across its changes.
type service struct {
	log                   hclog.Logger
	ctx                   context.Context // of all its relays
	cut                   context.CancelCauseFunc
	up, down              relay.Flow
	open, relayed, resets atomic.Int64
	refusals              refusals
	lane                  relay.Lane

	// Proxy.mu guards these.
	row     *api.Service
	sources []netip.Prefix
	tokens  map[string]token // by id
}

// token holds the context of the relays that one token has opened.
type token struct {
	digest []byte
	ctx    context.Context
	cut    context.CancelCauseFunc
}

// ticket is an admitted connection's route. A refusal sets only service.
type ticket struct {
	service       *service
	ctx           context.Context
	target        string
	proxyProtocol int
	options       relay.Options
}

func newService(log hclog.Logger) *service {
	flow := func() relay.Flow { return relay.Flow{Limit: new(relay.Limiter), Bytes: new(atomic.Int64)} }
	s := &service{log: log, up: flow(), down: flow(), tokens: make(map[string]token)}
	s.ctx, s.cut = context.WithCancelCause(context.Background())
	return s
}

// follow applies the service's latest row.
func (s *service) follow(row *api.Service) {
	if row == s.row {
		return
	}
	if row.Open && (s.row == nil || !s.row.Open) {
		s.log.Warn("the service checks no token: every allowed source can use it")
	}
	s.row, s.sources = row, nil
	for _, text := range row.Allow {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			s.log.Error("an allowed network is malformed and admits nobody", "error", err)
		}
		s.sources = append(s.sources, network)
	}
	s.up.Limit.SetRate(row.BytesPerSecond)
	s.down.Limit.SetRate(row.BytesPerSecond)
	s.followTokens(row.Tokens)
}

// followTokens also cuts the relays of a token that is no longer listed, because the directory may skip versions.
func (s *service) followTokens(listed []api.ServiceToken) {
	for id, t := range s.tokens {
		if !slices.ContainsFunc(listed, func(l api.ServiceToken) bool {
			return l.ID == id && !l.Cut && (l.Revoked || bytes.Equal(l.Digest, t.digest))
		}) {
			t.cut(errRevoked)
			delete(s.tokens, id)
		}
	}
	for _, l := range listed {
		if _, known := s.tokens[l.ID]; !known && !l.Revoked {
			ctx, cut := context.WithCancelCause(s.ctx)
			s.tokens[l.ID] = token{l.Digest, ctx, cut}
		}
	}
}

// admit checks a request. An admitted connection counts as open.
func (s *service) admit(q request, source netip.Addr) (ticket, reason) {
	t, row := ticket{service: s}, s.row
	tokenID, valid := row.Admits(q.token)
	host, found := row.Host(q.field)
	switch {
	case len(s.sources) > 0 && !relay.Within(s.sources, source):
		return t, badSource
	case !valid:
		return t, badToken
	case !found:
		return t, noHost
	case row.Draining:
		return t, draining
	case row.MaxConnections > 0 && s.open.Load() >= int64(row.MaxConnections):
		return t, tooMany
	}
	s.open.Add(1)
	t.ctx = s.ctx
	if !row.Open {
		t.ctx = s.tokens[tokenID].ctx
	}
	t.target, t.proxyProtocol = net.JoinHostPort(host.Host, host.Service), row.ProxyProtocol
	t.options = relay.Options{
		Idle: time.Duration(row.IdleTimeoutMs) * time.Millisecond, HalfClose: time.Duration(row.HalfCloseTimeoutMs) * time.Millisecond,
		Up: s.up, Down: s.down,
	}
	return t, admitted
}
