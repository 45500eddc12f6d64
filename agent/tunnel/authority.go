package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/trust"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// anchors returns the hashes that may name a trusted CA. A fingerprint from the user names either a CA or a node.
func (c *Client) anchors() []string {
	id := c.file.get()
	given := slices.DeleteFunc(slices.Clone(c.nodes.trusted), func(pin string) bool { return slices.Contains(id.RetiredAuthorities, pin) })
	return append(given, id.Authorities...)
}

// vouched asks the node at address for its fingerprint, if a pinned CA has certified that node.
func (c *Client) vouched(ctx context.Context, address string) (string, error) {
	anchors := c.anchors()
	if len(anchors) == 0 {
		return "", errors.New("no CA is pinned")
	}
	config := protocol.TLS()
	config.NextProtos = append(config.NextProtos, protocol.FleetALPN)
	config.VerifyConnection = func(state tls.ConnectionState) (err error) {
		for _, hash := range anchors {
			if _, err = trust.Under(&state, hash, api.RoleNode); err == nil {
				break
			}
		}
		return err
	}
	inv, _, err := c.dialTunnel(ctx, address, config, wire.Config{CallTimeout: callTimeout})
	if err != nil {
		return "", err
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	defer inv.Stop(nil)
	serving.Go(func() { _ = inv.Serve(ctx) }) // the call reports a broken connection
	answer, err := inv.Call(ctx, protocol.NodeFingerprint, nil, nil)
	if err != nil {
		return "", err
	}
	return auth.ParseFingerprint(string(answer.Data))
}

// followAuthorities takes over the fleet's CAs, if the client has pinned one of them now or earlier.
// A client that has pinned only nodes stays so.
func (c *Client) followAuthorities(current []string) {
	if len(current) == 0 {
		return
	}
	isCurrent := func(hash string) bool { return slices.Contains(current, hash) }
	err := c.file.update(func(id *Identity) {
		if len(id.Authorities) == 0 && !slices.ContainsFunc(c.nodes.trusted, isCurrent) {
			return
		}
		var retired []string
		for _, pin := range c.nodes.trusted {
			if !isCurrent(pin) && (slices.Contains(id.Authorities, pin) || slices.Contains(id.RetiredAuthorities, pin)) {
				retired = append(retired, pin)
			}
		}
		id.Authorities, id.RetiredAuthorities = current, retired
	})
	if err != nil {
		c.report.warn("cannot store the fleet's CAs", "error", err)
	}
}
