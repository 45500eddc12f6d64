package directory

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
)

// Change is a row before and after an update. Old is nil for a new row, and New is nil for a deleted row.
type Change[T any] struct{ Old, New *T }

// Update lists the rows that changed, in no particular order.
type Update struct {
	Index     uint64
	Services  []Change[api.Service]
	Nodes     []Change[api.Node]
	Clients   []Change[api.TunnelClient]
	Transfers []Change[api.Transfer]
}

// table holds rows by name or id.
type table[T any] map[string]*T

// merge stores an update's rows and returns those that differ.
func (t table[T]) merge(rows map[string]*T, full bool) (changes []Change[T]) {
	if full {
		for key, old := range t {
			if rows[key] == nil {
				delete(t, key)
				changes = append(changes, Change[T]{Old: old})
			}
		}
	}
	for key, row := range rows {
		if reflect.DeepEqual(t[key], row) {
			continue
		}
		changes = append(changes, Change[T]{t[key], row})
		t[key] = row
		if row == nil {
			delete(t, key)
		}
	}
	return changes
}

func (t table[T]) sorted() []*T {
	rows := make([]*T, 0, len(t))
	for _, key := range slices.Sorted(maps.Keys(t)) {
		rows = append(rows, t[key])
	}
	return rows
}

type hostKey struct{ kind, host string }

// replica holds the rows and tells subscribers about changes.
type replica struct {
	applying    sync.Mutex // orders updates with their notifications; taken before mu
	subscribers []*func(Update)
	loaded      chan struct{}

	mu         sync.RWMutex
	position   api.DirectoryPosition
	moved      chan struct{} // closed by the next update
	services   table[api.Service]
	nodes      table[api.Node]
	clients    table[api.TunnelClient]
	transfers  table[api.Transfer]
	byClient   map[string]table[api.Transfer]
	byListener map[string]table[api.Transfer] // without those of the nodes
	sources    map[string]map[Source]int      // of each target
	byHost     map[hostKey]*api.Transfer
}

func newReplica() replica {
	first := make(chan struct{})
	return replica{
		loaded: first, moved: first,
		services: table[api.Service]{}, nodes: table[api.Node]{}, clients: table[api.TunnelClient]{}, transfers: table[api.Transfer]{},
		byClient: map[string]table[api.Transfer]{}, byHost: map[hostKey]*api.Transfer{},
		byListener: map[string]table[api.Transfer]{}, sources: map[string]map[Source]int{},
	}
}

// Apply stores an update and notifies the subscribers. Run calls Apply with each answer of the leader.
func (r *replica) Apply(u *api.DirectoryUpdate) {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.mu.Lock()
	changed := Update{
		Index:     u.Index,
		Services:  r.services.merge(u.Services, u.Full),
		Nodes:     r.nodes.merge(u.Nodes, u.Full),
		Clients:   r.clients.merge(u.Clients, u.Full),
		Transfers: r.transfers.merge(u.Transfers, u.Full),
	}
	// All removals come first, because a host may pass from one transfer to another.
	for _, c := range changed.Transfers {
		r.unlist(c.Old)
	}
	for _, c := range changed.Transfers {
		r.list(c.New)
	}
	defer close(r.moved)
	r.position, r.moved = u.DirectoryPosition, make(chan struct{})
	r.mu.Unlock()
	if len(changed.Services)+len(changed.Nodes)+len(changed.Clients)+len(changed.Transfers) > 0 {
		for _, notify := range r.subscribers {
			(*notify)(changed)
		}
	}
}

func (r *replica) list(t *api.Transfer) {
	if t == nil {
		return
	}
	if t.ListenClientID == "" {
		r.byHost[hostKey{t.Kind, t.ListenAddr}] = t
	}
	r.count(t)
	for _, client := range clientsOf(t) {
		if r.byClient[client] == nil {
			r.byClient[client] = table[api.Transfer]{}
		}
		r.byClient[client][t.ID] = t
	}
}

func (r *replica) unlist(t *api.Transfer) {
	if t == nil {
		return
	}
	delete(r.byHost, hostKey{t.Kind, t.ListenAddr})
	r.discount(t)
	for _, client := range clientsOf(t) {
		delete(r.byClient[client], t.ID)
		if len(r.byClient[client]) == 0 {
			delete(r.byClient, client)
		}
	}
}

func clientsOf(t *api.Transfer) []string {
	if t.ListenClientID == "" {
		return []string{t.TargetClientID}
	}
	return []string{t.TargetClientID, t.ListenClientID}
}

// Subscribe calls notify for each later change, in order and after the rows are visible. notify may look
// up rows. It must not block, subscribe or cancel. No call runs after cancel has returned.
func (r *replica) Subscribe(notify func(Update)) (cancel func()) {
	r.applying.Lock()
	defer r.applying.Unlock()
	r.subscribers = append(r.subscribers, &notify)
	return func() {
		r.applying.Lock()
		defer r.applying.Unlock()
		r.subscribers = slices.DeleteFunc(r.subscribers, func(s *func(Update)) bool { return s == &notify })
	}
}

// Loaded is closed after the first update.
func (r *replica) Loaded() <-chan struct{} { return r.loaded }

func (r *replica) progress() (at api.DirectoryPosition, moved <-chan struct{}) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.position, r.moved
}

// Index returns the log index that the rows reflect. It can fall when the keepers are restored.
func (r *replica) Index() uint64 {
	at, _ := r.progress()
	return at.Index
}

// Await waits until the rows reflect a log index, or until ctx ends.
func (r *replica) Await(ctx context.Context, index uint64) error {
	for {
		at, moved := r.progress()
		if at.Index >= index {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("the directory is at index %d, not yet at %d: %w", at.Index, index, ctx.Err())
		}
	}
}
