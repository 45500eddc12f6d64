package proxy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// setProbePassword answers once the probes use the rotated password.
func (p *Proxy) setProbePassword(_ context.Context, _ *wire.Request, secret api.Secret) (any, error) {
	if p.cfg.StoreSecret == nil {
		return nil, api.Errorf(api.TaskRefused, "it keeps no secrets of the keepers")
	}
	if secret.Value == "" {
		return nil, nil
	}
	if err := p.cfg.StoreSecret(api.ProbeSecret, secret.Value); err != nil {
		return nil, err
	}
	_ = p.renewSecrets() // an unreadable password of a user does not matter here
	return nil, errors.Join(slices.Collect(maps.Values(p.live.Load().unreadGroups))...)
}
