package backups

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Policies is the feature.
type Policies struct {
	env    *feature.Env
	secret func(*fsm.State, string) (api.Secret, error)

	parsed   sync.Map // of parsedConfig, by cluster
	attempts sync.Map // of attempt, by datasource
}

type parsedConfig struct {
	digest string
	groups map[string]api.BackupPolicy
}

// New returns the feature. secret opens one of the keepers' secrets.
func New(env *feature.Env, secret func(*fsm.State, string) (api.Secret, error)) *Policies {
	return &Policies{env: env, secret: secret}
}

// Handlers implements feature.Feature.
func (p *Policies) Handlers() wire.Handlers {
	return wire.Handlers{
		api.BackupCheck:  rpc.Handle(p.check, []string{"hostGroup", "storage"}),
		api.BackupExpiry: rpc.Handle(p.countExpiry, []string{"hostGroup", "storage"}),
	}
}

// Of returns a group's policy, which is zero without the section. known is false if the configuration cannot be read.
// An unconfirmed retention is 0, with which agents of every release delete nothing.
func (p *Policies) Of(state *fsm.State, g *fsm.HostGroup) (_ api.BackupPolicy, known bool) {
	live := state.LiveConfig(g.Cluster)
	if live == nil {
		return api.BackupPolicy{}, false
	}
	cached, _ := p.parsed.Load(g.Cluster)
	c, ok := cached.(parsedConfig)
	if !ok || c.digest != live.Digest {
		c = parsedConfig{live.Digest, map[string]api.BackupPolicy{}}
		if parsed, err := conf.Parse(live.Content, conf.Options{Dev: true}); err == nil {
			for _, g := range parsed.HostGroups {
				c.groups[g.Name] = g.Backup
			}
		}
		p.parsed.Store(g.Cluster, c)
	}
	policy, known := c.groups[g.Name]
	if slices.Contains(live.UnconfirmedRetention, g.Name) {
		policy.Retention = 0
	}
	return policy, known
}

// idOf covers the secrets too, because a secret's name has one value.
func idOf(policy api.BackupPolicy) string {
	if !policy.Enabled {
		return api.NoBackupPolicy
	}
	text, _ := json.Marshal(policy) // strings and numbers
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// order adds the secrets to a policy.
func (p *Policies) order(state *fsm.State, policy api.BackupPolicy) (api.BackupOrder, error) {
	order := api.BackupOrder{ID: idOf(policy), Secrets: map[string]string{}}
	if !policy.Enabled {
		return order, nil
	}
	order.Policy = policy
	for _, ref := range []string{policy.S3SecretKey, policy.Identity} {
		name := api.BackupSecret(ref)
		if name == "" {
			continue
		}
		if p.env.Trust.Mode() != api.TrustClosed { // an agent's link may be plain
			return order, api.Errorf(api.Forbidden, "the keepers send secrets to agents only in a closed fleet: run `zeroctl trust close`, or use `zeroctl backup enable --on-hosts`")
		}
		secret, err := p.secret(state, name)
		if err != nil {
			return order, err
		}
		order.Secrets[name] = secret.Value
	}
	return order, nil
}

// Lend returns a group's policy with its secrets, for the first copy of its standby. It is zero for a group without backups.
func (p *Policies) Lend(state *fsm.State, g *fsm.HostGroup) (api.BackupOrder, error) {
	policy, _ := p.Of(state, g)
	return p.order(state, policy)
}
