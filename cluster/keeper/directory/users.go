package directory

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// connect checks a user's AuthCode. A correct code goes through the log like a wrong one, so that it cannot succeed ahead of the wrong
// guesses that lock the client.
func (f *Feature) connect(ctx context.Context, c *rpc.Request[api.TunnelConnectRequest]) (answer api.TunnelConnectAnswer, err error) {
	b := c.Body
	if err := ownNode(c.Caller, b.NodeID); err != nil {
		return answer, err
	}
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return answer, err
	}
	node := state.Node(b.NodeID)
	if node == nil {
		return answer, api.Errorf(api.NotReady, "node %.80q is not registered", b.NodeID)
	}
	wrong := api.Errorf(api.Unauthenticated, "tunnel %.64q is unknown, or its auth code is wrong: `zeroctl tunnel show` prints both on the target's host", b.TunnelID)
	target, missing := state.FindClient(b.TunnelID)
	if missing != nil {
		return answer, wrong
	}
	code := api.MaskAuthCode(b.Proof, target.AuthCode, node.Fingerprint)
	written, err := f.write(ctx, c.Raw, &fsm.CheckAuthCode{Client: target.ID, AuthCode: api.Digest(string(code))})
	if err != nil {
		return answer, err
	}
	if written.ID == "" {
		return answer, wrong
	}
	return api.TunnelConnectAnswer{ClientID: target.ID, Voucher: api.NodeVoucher(target.AuthCode, node.Fingerprint)}, nil
}
