package keeper

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// maxMissing limits the missing proxies on the list, because containers get a new name at each start. The oldest entry goes first.
const maxMissing = 100

// taking lists the proxies that take part in a cluster's switches: all except unregistered and missing proxies.
func (k *Keeper) taking(state *fsm.State, cluster string) []*fsm.Proxy {
	return slices.DeleteFunc(state.Proxies(cluster), func(p *fsm.Proxy) bool { return p.Status == fsm.StatusUnreg || k.missing(p) })
}

// missing reports whether a proxy has been away so long that switches ignore it. The proxy stays listed until an operator
// unregisters it. Its lease must have expired according to this leader's grants; the wall clock does not suffice (R5).
func (k *Keeper) missing(p *fsm.Proxy) bool {
	_, away, _ := k.presence.proxy(proxyKey(p.Cluster, p.ID))
	switch p.Status {
	case fsm.StatusReady:
	case fsm.StatusLost: // time under earlier leaders counts too
		away = max(away-k.cfg.LostAfter, time.Duration(k.cfg.Now().UnixNano()-p.Since))
	default:
		return false
	}
	return away >= k.cfg.RemoveAfter && k.lapsed(p)
}

// forgotten lists the oldest missing proxies beyond maxMissing.
func (k *Keeper) forgotten(state *fsm.State) []*fsm.Proxy {
	list := slices.DeleteFunc(state.Proxies(""), func(p *fsm.Proxy) bool { return !k.missing(p) })
	slices.SortFunc(list, func(a, b *fsm.Proxy) int {
		return cmp.Compare(a.Since, b.Since)
	})
	return list[:max(0, len(list)-maxMissing)]
}
