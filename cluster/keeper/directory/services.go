package directory

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const maxHosts = 64 // of one service

func (f *Feature) serviceList(ctx context.Context, c *rpc.Request[api.ServiceListRequest]) (answer api.ServiceListAnswer, err error) {
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return answer, err
	}
	rows := []*fsm.Service{state.Service(c.Body.Name)}
	if c.Body.Name == "" {
		rows = state.Services()
	} else if rows[0] == nil {
		return answer, api.Errorf(api.KeyMissing, "no service %.80q: `zeroctl service list` shows them", c.Body.Name)
	}
	answer.Services, answer.Next, err = page(rows, c.Body.Page, func(s *fsm.Service) string { return s.Name }, viewService)
	return answer, err
}

func (f *Feature) servicePut(ctx context.Context, c *rpc.Request[api.ServicePutRequest]) (api.Written, error) {
	b := c.Body
	options, err := relayOptions(b.RelayOptions)
	if err == nil && len(b.TokenDigest) > 0 {
		err = checkDigest("token", b.TokenDigest)
	}
	if err := cmp.Or(checkName("service", b.Name), checkHosts(b.Hosts), err); err != nil {
		return api.Written{}, err
	}
	hosts := convert(b.Hosts, func(h api.ServiceHost) fsm.ServiceHost { return fsm.ServiceHost(h) })
	put := &fsm.PutService{Name: b.Name, Spec: fsm.ServiceSpec{Hosts: hosts, Open: b.Open, Draining: b.Draining, Options: options}, Token: b.TokenDigest, By: c.Caller.ID}
	if b.IfIndex != nil {
		put.Compare, put.Index = true, *b.IfIndex
	}
	return f.audited(ctx, c.Raw, put, "service", b.Name, "open", b.Open)
}

func checkHosts(hosts []api.ServiceHost) error {
	if len(hosts) == 0 || len(hosts) > maxHosts {
		return bad("the service has %d hosts: want 1 to %d", len(hosts), maxHosts)
	}
	seen := map[string]bool{}
	for _, h := range hosts {
		if err := cmp.Or(checkName("field", h.Field), checkTarget("field "+h.Field, h.Host, h.Service)); err != nil {
			return err
		}
		if seen[h.Field] {
			return bad("field %s has two hosts: want one", h.Field)
		}
		seen[h.Field] = true
	}
	return nil
}

// relayOptions validates the options and makes their networks canonical.
func relayOptions(o api.RelayOptions) (fsm.RelayOptions, error) {
	row := fsm.RelayOptions(o)
	switch {
	case o.MaxConnections < 0 || o.MaxConnections > math.MaxInt32:
		return row, bad("a limit of %d connections: want 0 to %d", o.MaxConnections, math.MaxInt32)
	case o.BytesPerSecond < 0:
		return row, bad("the bandwidth must not be negative")
	}
	var err error
	row.Allow, err = canonicalNetworks("service", o.Allow)
	return row, cmp.Or(err, checkProxyProtocol(o.ProxyProtocol),
		checkMillis("an idle timeout", o.IdleTimeoutMs, 365*day), checkMillis("a half-close timeout", o.HalfCloseTimeoutMs, 365*day))
}

func (f *Feature) serviceDelete(ctx context.Context, c *rpc.Request[api.ServiceRequest]) (api.Written, error) {
	return f.audited(ctx, c.Raw, &fsm.DeleteService{Name: c.Body.Name}, "service", c.Body.Name)
}

func (f *Feature) tokenAdd(ctx context.Context, c *rpc.Request[api.ServiceTokenAddRequest]) (api.Written, error) {
	b := c.Body
	if err := cmp.Or(checkOptionalID("token id", b.ID), checkDigest("token", b.Digest)); err != nil {
		return api.Written{}, err
	}
	return f.audited(ctx, c.Raw, &fsm.AddServiceToken{Name: b.Name, ID: b.ID, Digest: b.Digest, By: c.Caller.ID}, "service", b.Name)
}

func (f *Feature) tokenRevoke(ctx context.Context, c *rpc.Request[api.ServiceTokenRevokeRequest]) (api.Written, error) {
	b := c.Body
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return api.Written{}, err
	}
	// An unknown id may be the token itself, which must stay out of the log. The command is then refused.
	if s := state.Service(b.Name); s == nil || !slices.ContainsFunc(s.Tokens, func(t fsm.ServiceToken) bool { return t.ID == b.ID }) {
		b.ID = ""
	}
	return f.audited(ctx, c.Raw, &fsm.RevokeServiceToken{Name: b.Name, ID: b.ID, Cut: b.Cut, By: c.Caller.ID}, "service", b.Name, "id", b.ID, "cut", b.Cut)
}

// viewService leaves out the digests.
func viewService(s *fsm.Service) *api.Service {
	return &api.Service{
		ServiceSpec: api.ServiceSpec{
			Name: s.Name, Open: s.Spec.Open, Draining: s.Spec.Draining, RelayOptions: api.RelayOptions(s.Spec.Options),
			Hosts: convert(s.Spec.Hosts, func(h fsm.ServiceHost) api.ServiceHost { return api.ServiceHost(h) }),
		},
		Tokens: convert(s.Tokens, func(t fsm.ServiceToken) api.ServiceToken {
			return api.ServiceToken{ID: t.ID, Created: timeOf(t.Created), Revoked: t.Revoked, Cut: t.Cut}
		}),
		Index: s.Index, Updated: timeOf(s.Updated), By: s.By,
	}
}

func serviceWithDigests(s *fsm.Service) *api.Service {
	view := viewService(s)
	for i, t := range s.Tokens {
		view.Tokens[i].Digest = t.Digest
	}
	return view
}
