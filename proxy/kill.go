package proxy

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Clients gives access to this proxy's client sessions.
type Clients interface {
	// KillFor kills a connection or its query on behalf of a user.
	KillFor(ctx context.Context, user string, id uint32, query bool) (found bool, err error)
	// AskAhead makes sessions read their hidden state from the server that they are about to leave.
	AskAhead(ctx context.Context, hostGroup string)
}

// userCloser ends a user's sessions. It is separate from Clients, because a released interface cannot gain methods.
type userCloser interface{ CloseUser(name string) int }

// rewindCloser ends the sessions of a rewound host group. It is separate from Clients for the same reason.
type rewindCloser interface{ CloseRewound(group string) int }

var (
	_ userCloser   = (*mysql.Server)(nil)
	_ rewindCloser = (*mysql.Server)(nil)
)

// closeRewound ends the sessions of a rewound group, if the data plane can.
func (p *Proxy) closeRewound(group string) int {
	if closer, ok := p.clients.(rewindCloser); ok {
		return closer.CloseRewound(group)
	}
	return 0
}

// knowsRewind reports whether no session would outlast a rewind.
func (p *Proxy) knowsRewind() bool {
	_, ok := p.clients.(rewindCloser)
	return ok || p.clients == nil
}

// Serves sets the sessions that switches and forwarded KILLs act on. If clients has the method
// CloseUser, as a *mysql.Server does, a removed user's sessions end. Call Serves before Run.
func (p *Proxy) Serves(clients Clients) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clients = clients
}

// clientKill kills a connection for a client of another proxy.
func (p *Proxy) clientKill(ctx context.Context, _ *wire.Request, body api.ClientKillRequest) (any, error) {
	if p.clients == nil {
		return api.ClientKillAnswer{}, nil
	}
	found, err := p.clients.KillFor(ctx, body.User, body.ID, body.Query)
	answer := api.ClientKillAnswer{Found: found}
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		answer.Code, answer.State, answer.Message = e.Code, e.State, e.Message
	} else if err != nil {
		return nil, err
	}
	return answer, nil
}

// KillElsewhere kills a connection of another proxy of the cluster. It fails with a *mysql.MySQLError if the server
// refuses.
func (p *Proxy) KillElsewhere(ctx context.Context, user string, id uint32, query bool) (found bool, err error) {
	p.mu.Lock()
	link := p.link
	p.mu.Unlock()
	if link == nil {
		return false, nil
	}
	var answer api.ClientKillAnswer
	if err := p.call(ctx, link, api.ClientKill, api.ClientKillRequest{ID: id, Query: query, User: user}, &answer); err != nil {
		return false, err
	}
	if answer.Code != 0 {
		return answer.Found, &mysql.MySQLError{Code: answer.Code, State: answer.State, Message: answer.Message}
	}
	return answer.Found, nil
}
