package health

import (
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
)

// proxiedUsers knows the users whose account the servers choose by a proxy's address. It parses each configuration once.
type proxiedUsers struct {
	byCluster sync.Map // of usersOfConfig
}

type usersOfConfig struct {
	digest    string
	groups    map[string]string // host group by user
	replaying map[string]bool   // the host groups that have a user with replay
	err       error
}

// of leaves out a user with backend_user, whose clients share one account on purpose.
func (p *proxiedUsers) of(live *fsm.Config) usersOfConfig {
	if known, ok := p.byCluster.Load(live.Cluster); ok && known.(usersOfConfig).digest == live.Digest {
		return known.(usersOfConfig)
	}
	parsed, err := conf.Parse(live.Content, conf.Options{Dev: true})
	users := usersOfConfig{digest: live.Digest, groups: map[string]string{}, replaying: map[string]bool{}, err: err}
	if err == nil {
		passed := map[string]bool{}
		for _, g := range parsed.HostGroups {
			passed[g.Name] = g.ClientAddress
		}
		for _, u := range parsed.Users {
			users.replaying[u.HostGroup] = users.replaying[u.HostGroup] || u.Replay
			if !passed[u.HostGroup] && u.BackendUser == u.Name && !u.ServerOwned {
				users.groups[u.Name] = u.HostGroup
			}
		}
	}
	p.byCluster.Store(live.Cluster, users)
	return users
}

// mergedGrants reports the configured users whose accounts on the primary differ by host. live and primary may be nil.
func (p *proxiedUsers) mergedGrants(live *fsm.Config, g *fsm.HostGroup, primary *api.Rehearsal) []api.Finding {
	if live == nil || primary == nil || len(primary.UnevenUsers) == 0 {
		return nil
	}
	users, merged := p.of(live), map[string]string{}
	if users.err != nil {
		return []api.Finding{finding.RehearsalUnknown.About(g.Name, "host group %s: its users cannot be compared with the primary's accounts: %s", g.Name, display.Line(users.err))}
	}
	for _, name := range primary.UnevenUsers {
		if users.groups[name] == g.Name {
			merged[name] = ""
		}
	}
	who, _ := display.Names(merged)
	if who == "" {
		return nil
	}
	kind := finding.HostGrantsDiffer
	if primary.StrictAccounts {
		kind = finding.HostGrantsMerged
	}
	return []api.Finding{kind.About(g.Name,
		"host group %s: the accounts of %s have different privileges for different hosts, but every client gets those of its proxy's address", g.Name, who)}
}
