package directory

import (
	"maps"

	"github.com/zerokeeper/zero/transport/api"
)

// Source is where the streams of some transfers to one target come from.
type Source struct {
	Listener string // a client's id; empty: the nodes
	Plain    bool
}

// Sources counts the transfers that end at a client. The cost grows with the sources, and not with their transfers.
func (r *replica) Sources(clientID string) map[Source]int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return maps.Clone(r.sources[clientID])
}

// Listens returns the transfers that a client listens for, by id.
func (r *replica) Listens(clientID string) []*api.Transfer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byListener[clientID].sorted()
}

// HasTransfers reports whether a client is the listener or the target of any transfer.
func (r *replica) HasTransfers(clientID string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.byClient[clientID]) > 0
}

func (r *replica) count(t *api.Transfer) {
	if r.sources[t.TargetClientID] == nil {
		r.sources[t.TargetClientID] = map[Source]int{}
	}
	r.sources[t.TargetClientID][Source{t.ListenClientID, t.Plain}]++
	if t.ListenClientID == "" {
		return
	}
	if r.byListener[t.ListenClientID] == nil {
		r.byListener[t.ListenClientID] = table[api.Transfer]{}
	}
	r.byListener[t.ListenClientID][t.ID] = t
}

func (r *replica) discount(t *api.Transfer) {
	sources, source := r.sources[t.TargetClientID], Source{t.ListenClientID, t.Plain}
	if sources[source]--; sources[source] == 0 {
		delete(sources, source)
	}
	if len(sources) == 0 {
		delete(r.sources, t.TargetClientID)
	}
	delete(r.byListener[t.ListenClientID], t.ID)
	if len(r.byListener[t.ListenClientID]) == 0 {
		delete(r.byListener, t.ListenClientID)
	}
}
