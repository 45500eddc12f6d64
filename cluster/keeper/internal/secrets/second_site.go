package secrets

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// Set stores a secret in place of any of that name. The proxies of cluster may read it.
func (s *Store) Set(ctx context.Context, name, cluster, value string) error {
	row := fsm.Secret{Name: name, Cluster: cluster}
	if old := fsm.SecretNamed(s.env.Store.State(), name); old != nil {
		row.Sealed = old.Sealed
	}
	if err := s.put(ctx, row, value); err != nil {
		return err
	}
	if stored, err := s.Read(s.env.Store.State(), name); err != nil || stored.Value != value {
		return api.Errorf(api.NotReady, "the secret %s was changed at the same time: try again", name)
	}
	return nil
}

// neededBySite refuses a secret with which a host group reaches its source or its second site.
func neededBySite(state *fsm.State, name string) error {
	for _, g := range state.Groups() {
		needs := map[string]bool{
			sitekey.KeySecret(g.Name):     g.Site.Paired(),
			site.PasswordSecret(g.Name):   g.Site.Paired() || g.Site.Invited != 0,
			sitekey.OutsideSecret(g.Name): g.Site.Outside.Addresses != "",
		}
		if needs[name] {
			return api.Errorf(api.Conflict, "host group %s needs the secret %s for its source or second site, until `zeroctl site forget %[1]s`", g.Name, name)
		}
	}
	return nil
}
