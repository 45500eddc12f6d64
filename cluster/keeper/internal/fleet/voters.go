package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
)

// Voters says which proxies take part in switches, and records which proxies and agents are lost.
type Voters struct {
	env      *feature.Env
	times    Timing
	presence *Presence
	leases   *Leases
	names    *Names
}

// maxMissing limits the missing proxies on the list, because containers get a new name at each start. The oldest entry goes first.
const maxMissing = 100

// Active is Holders without the local proxies, whose reports decide nothing (R46).
func (v *Voters) Active(state *fsm.State, cluster string) []*fsm.Proxy {
	return slices.DeleteFunc(v.Holders(state, cluster), (*fsm.Proxy).IsLocal)
}

// Holders lists the proxies that a cluster's switches must stop: all except unregistered and missing proxies.
func (v *Voters) Holders(state *fsm.State, cluster string) []*fsm.Proxy {
	return slices.DeleteFunc(state.AllProxies(cluster), func(p *fsm.Proxy) bool { return p.Status == fsm.StatusUnreg || v.Missing(p) })
}

// Missing reports whether a proxy has been away so long that switches ignore it. The proxy stays listed until an operator
// unregisters it. Its lease must have expired according to this leader's grants; the wall clock does not suffice (R5).
func (v *Voters) Missing(p *fsm.Proxy) bool {
	away := v.presence.Proxy(p).Age
	switch p.Status {
	case fsm.StatusReady:
	case fsm.StatusLost: // time under earlier leaders counts too
		away = max(away-v.times.LostAfter, time.Duration(v.env.Now().UnixNano()-p.Since))
	default:
		return false
	}
	return away >= v.times.RemoveAfter && v.Lapsed(p)
}

// forgotten lists the oldest missing proxies beyond maxMissing.
func (v *Voters) forgotten(state *fsm.State) []*fsm.Proxy {
	list := slices.DeleteFunc(state.AllProxies(""), func(p *fsm.Proxy) bool { return !v.Missing(p) })
	slices.SortFunc(list, func(a, b *fsm.Proxy) int {
		if a.IsLocal() != b.IsLocal() { // those go first, because no operator waits for them
			return cmp.Compare(b.Accounts, a.Accounts)
		}
		return cmp.Compare(a.Since, b.Since)
	})
	return list[:max(0, len(list)-maxMissing)]
}

// Lapsed reports whether a proxy is silent and all its leases, from any leader, have expired (R2).
func (v *Voters) Lapsed(p *fsm.Proxy) bool {
	return v.presence.Proxy(p).Silent && v.leases.proxyLeftAnywhere(v.env.Store.State(), p) == 0
}
