package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

// mustRotate returns the client's row if this login has to replace the token, and otherwise nil.
func (l *login) mustRotate() *api.TunnelClient {
	if c := l.node.dir.Client(l.ClientID); c != nil && c.Rotating && c.Login != nil && c.Login.ConnectionID == l.ConnectionID {
		return c
	}
	return nil
}

// rotate replaces the client's token. Every attempt uses the same token, because a failed attempt may still commit.
func (l *login) rotate() {
	defer signal(l.woken) // an operator may have asked again
	defer l.rotating.Store(false)
	token := rand.Text()
	for c := l.mustRotate(); c != nil; c = l.mustRotate() {
		err := l.setToken(tunnel.NewToken{Token: token, Replaces: c.TokenDigest})
		if err == nil {
			l.node.log.Info("a client has a new token", "client", l.ClientID)
			return
		}
		if !wait.Sleep(l.ctx, time.Second) {
			return
		}
		l.node.warn("rotation", "a token rotation will be repeated", "client", l.ClientID, "error", err)
	}
}

// setToken commits the token only after the client has stored it. A crash at any point leaves the client a valid token.
func (l *login) setToken(next tunnel.NewToken) error {
	ctx, cancel := context.WithTimeout(l.ctx, 2*writeTimeout)
	defer cancel()
	if err := l.ready(ctx); err != nil {
		return fmt.Errorf("wait for the client: %w", err)
	}
	if err := rpc.Call(ctx, l.inv.Call, tunnel.Token, nil, next, nil); err != nil {
		return fmt.Errorf("the client did not store the token: %w", err)
	}
	req := api.TunnelTokenSetRequest{LoginRef: l.LoginRef, TokenDigest: api.Digest(next.Token)}
	if err := l.node.dir.Write(ctx, api.TunnelTokenSet, req, nil); err != nil {
		return err
	}
	return l.node.dir.Sync(ctx)
}
