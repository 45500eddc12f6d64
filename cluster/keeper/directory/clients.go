package directory

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

func (f *Feature) register(ctx context.Context, c *rpc.Request[api.TunnelRegisterRequest]) (api.Written, error) {
	b := c.Body
	if err := cmp.Or(checkID("clientId", b.ClientID), checkID("tunnelId", b.TunnelID), checkDigest("token", b.TokenDigest), checkDigest("AuthCode", b.AuthCodeDigest)); err != nil {
		return api.Written{}, err
	}
	command := &fsm.RegisterClient{ID: b.ClientID, TunnelID: b.TunnelID, Name: label(b.Name), Token: b.TokenDigest, AuthCode: b.AuthCodeDigest}
	if b.JoinSecret != "" {
		command.Join = trust.Digest(b.JoinSecret)
	}
	return f.write(ctx, c.Raw, command)
}

func (f *Feature) login(ctx context.Context, c *rpc.Request[api.TunnelLoginRequest]) (answer api.TunnelLoginAnswer, err error) {
	b := c.Body
	if err := cmp.Or(checkID("clientId", b.ClientID), checkID("connectionId", b.ConnectionID), checkOptionalID("instance", b.Instance), checkDigest("token", b.TokenDigest)); err != nil {
		return answer, err
	}
	if err := ownNode(c.Caller, b.Node.NodeID); err != nil {
		return answer, err
	}
	result, err := f.env.Propose(ctx, c.Raw, &fsm.LoginClient{
		ID: b.ClientID, Token: b.TokenDigest, NodeConnection: b.Node.ConnectionID, Attempt: b.Attempt,
		Login: fsm.Login{NodeID: b.Node.NodeID, ConnectionID: b.ConnectionID, Instance: b.Instance, RemoteAddr: label(b.RemoteAddr), Version: label(b.Version)},
	})
	if err != nil {
		return answer, err
	}
	answer.Epoch, err = strconv.ParseUint(string(result.Data), 10, 64)
	return answer, err
}

func (f *Feature) logout(ctx context.Context, c *rpc.Request[api.LoginRef]) (api.Written, error) {
	return f.write(ctx, c.Raw, &fsm.LogoutClient{ID: c.Body.ClientID, ConnectionID: c.Body.ConnectionID})
}

func (f *Feature) tokenSet(ctx context.Context, c *rpc.Request[api.TunnelTokenSetRequest]) (api.Written, error) {
	b := c.Body
	if err := checkDigest("token", b.TokenDigest); err != nil {
		return api.Written{}, err
	}
	return f.audited(ctx, c.Raw, &fsm.SetClientToken{ID: b.ClientID, ConnectionID: b.ConnectionID, Token: b.TokenDigest}, "client", b.ClientID)
}

func (f *Feature) clientList(ctx context.Context, c *rpc.Request[api.TunnelClientListRequest]) (answer api.TunnelClientListAnswer, err error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return answer, err
	}
	rows := state.Clients()
	if node := c.Body.NodeID; node != "" {
		if state.Node(node) == nil {
			return answer, api.Errorf(api.KeyMissing, "no node %.80q: `zeroctl node list` shows them", node)
		}
		rows = slices.DeleteFunc(rows, func(c *fsm.Client) bool { return c.Login.NodeID != node })
	}
	answer.Clients, answer.Next, err = page(rows, c.Body.Page, func(c *fsm.Client) string { return c.ID }, viewClient)
	return answer, err
}

func (f *Feature) clientShow(ctx context.Context, c *rpc.Request[api.TunnelClientRequest]) (*api.TunnelClient, error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return nil, err
	}
	client, missing := state.FindClient(c.Body.Client)
	if missing != nil {
		return nil, &api.Error{Code: api.KeyMissing, Msg: missing.Msg}
	}
	return viewClient(client), nil
}

func (f *Feature) clientKick(ctx context.Context, c *rpc.Request[api.TunnelClientRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.KickClient{Client: c.Body.Client}, "client", c.Body.Client)
}

func (f *Feature) clientDelete(ctx context.Context, c *rpc.Request[api.TunnelClientRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.DeleteClient{Client: c.Body.Client}, "client", c.Body.Client)
}

func (f *Feature) clientRotate(ctx context.Context, c *rpc.Request[api.TunnelClientRotateRequest]) (api.Written, error) {
	if err := checkMillis("an overlap", c.Body.OverlapMs, 30*day); err != nil {
		return api.Written{}, err
	}
	return f.audited(ctx, c.Raw, &fsm.RotateClientToken{Client: c.Body.Client, Overlap: c.Body.OverlapMs * int64(time.Millisecond)}, "client", c.Body.Client)
}

func (f *Feature) clientPrune(ctx context.Context, c *rpc.Request[api.TunnelClientPruneRequest]) (answer api.TunnelClientPruneAnswer, err error) {
	if err := checkMillis("a time offline", c.Body.OfflineMs, 3650*day); err != nil {
		return answer, err
	}
	result, err := f.env.Propose(ctx, c.Raw, &fsm.PruneClients{Offline: c.Body.OfflineMs * int64(time.Millisecond)})
	if err != nil {
		return answer, err
	}
	f.audit(ctx, c.Raw, result.Index, "deleted", string(result.Data))
	answer.Deleted, err = strconv.Atoi(string(result.Data))
	return answer, err
}

// viewClient leaves out the digests.
func viewClient(c *fsm.Client) *api.TunnelClient {
	view := &api.TunnelClient{
		ClientID: c.ID, TunnelID: c.TunnelID, Name: c.Name, Created: timeOf(c.Created), Ended: c.Ended, Since: timeOf(c.Since),
		Rotating: c.Rotating, Rotated: timeOf(c.Rotated), OldTokenUntil: timeOf(c.OldTokenUntil), LockedUntil: timeOf(c.LockedUntil),
	}
	if c.Online() {
		view.Login = new(api.Login(c.Login))
	}
	return view
}

func clientWithDigests(c *fsm.Client) *api.TunnelClient {
	view := viewClient(c)
	view.TokenDigest, view.OldTokenDigest = c.Token, c.OldToken
	return view
}
