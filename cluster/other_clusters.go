package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	foreignTTL  = time.Minute      // how long a keeper stays listed after the last contact
	dialledTTL  = 10 * time.Second // the same for a keeper known only from its dials, which come about every second
	foreignLook = 3 * time.Second
	maxForeign  = 64
)

// foreigners are the recently met keepers of other groups. They answered at a
// join address, or either end refused a Raft connection. The operator must shut
// one of the two groups down.
type foreigners struct {
	mu   sync.Mutex
	seen map[string]foreigner // by member id
}

type foreigner struct {
	api.ForeignKeeper
	at time.Time
}

// met notes a refusal.
func (f *foreigners) met(k api.ForeignKeeper) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen == nil {
		f.seen = make(map[string]foreigner)
	}
	maps.DeleteFunc(f.seen, func(_ string, old foreigner) bool { return time.Since(old.at) >= foreignTTL })
	if old, ok := f.seen[k.MemberID]; ok || len(f.seen) < maxForeign {
		k.ClusterID = cmp.Or(k.ClusterID, old.ClusterID) // a refused dialer does not learn the acceptor's cluster id
		if checkAddress(k.Address) != nil && ok {
			k.Address = old.Address // a dialer does not send its listen address
		}
		f.seen[k.MemberID] = foreigner{k, time.Now()}
	}
}

// list returns the unexpired keepers, sorted by address.
func (f *foreigners) list() []api.ForeignKeeper {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []api.ForeignKeeper
	for _, k := range f.seen {
		ttl := foreignTTL
		if checkAddress(k.Address) != nil {
			ttl = dialledTTL
		}
		if time.Since(k.at) < ttl {
			list = append(list, k.ForeignKeeper)
		}
	}
	slices.SortFunc(list, func(a, b api.ForeignKeeper) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.MemberID, b.MemberID))
	})
	return list
}

// Foreign lists the keepers of other groups that were met in the last minute.
// It omits a keeper whose address now belongs to another member of this group.
func (n *Node) Foreign() []api.ForeignKeeper {
	config := n.configuration()
	return slices.DeleteFunc(n.foreign.list(), func(k api.ForeignKeeper) bool {
		return slices.ContainsFunc(config.Servers, func(s raft.Server) bool {
			return string(s.Address) == k.Address && string(s.ID) != k.MemberID
		})
	})
}

// outsider reports whether a keeper outside this node's configuration is
// certainly no member. The configuration alone proves nothing, because this
// node may lag. But a sole voter adds every member itself. And a node that
// hears its leader needs no other leader until it loses that one.
func (n *Node) outsider(id string) bool {
	r := n.live.Load()
	if r == nil {
		return false // it is starting
	}
	config := n.configuration()
	if self, ok := find(config, raft.ServerID(n.ID())); ok && self.Suffrage == raft.Voter && voters(config) == 1 {
		return true
	}
	_, leader := r.LeaderWithID()
	return leader != "" && leader != raft.ServerID(id)
}
