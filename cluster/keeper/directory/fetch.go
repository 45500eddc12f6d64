package directory

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	scanChunk   = 256      // log entries in one read
	largeUpdate = 1000     // rows from which updates are encoded one at a time
	partSize    = 64 << 10 // bytes; answers to heartbeats pass between the parts
)

// fetch answers api.DirectoryFetch.
func (f *Feature) fetch(ctx context.Context, c *rpc.Request[api.DirectoryRequest]) (wire.StreamFunc, error) {
	if err := f.env.Leads(); err != nil {
		return nil, err
	}
	u := newUpdate(c.Body.After)
	if c.Body.Wait && u.precedes(f.env.Store.State()) {
		if err := u.scan(ctx, f.env.Store, func() bool { return u.rows() > 0 }); err != nil {
			return nil, err
		}
	}
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return nil, err
	}
	if u.Full = u.Full || !u.precedes(state); !u.Full {
		if err := u.scan(ctx, f.env.Store, func() bool { return u.Index >= state.Index() }); err != nil {
			return nil, err
		}
		u.Full = u.Full || u.Index < state.Index()
	}
	text, err := f.encode(ctx, c, u, state)
	if err != nil {
		return nil, err
	}
	return func(_ context.Context, to *wire.Sink) error {
		for part := range slices.Chunk(text, partSize) {
			if err := to.Send(part); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// encode fills an update from a state. All nodes may need a large update at once, and must not take
// every processor from the leases.
func (f *Feature) encode(ctx context.Context, c *rpc.Request[api.DirectoryRequest], u *update, state *fsm.State) ([]byte, error) {
	if u.Full || u.rows() >= largeUpdate {
		select {
		case f.encoding <- struct{}{}:
			defer func() { <-f.encoding }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if u.Full {
		noteAll(u, state.Services())
		noteAll(u, state.Nodes())
		noteAll(u, state.Clients())
		noteAll(u, state.Transfers())
	}
	u.DirectoryPosition = api.DirectoryPosition{ClusterID: state.ClusterID(), Epoch: state.Epoch(), Index: state.Index()}
	fill(u.Services, state.Service, serviceWithDigests)
	fill(u.Nodes, state.Node, viewNode)
	fill(u.Clients, state.Client, clientWithDigests)
	fill(u.Transfers, state.Transfer, viewTransfer)
	if !c.Body.VisitorRules {
		f.withhold(u, c.Caller.ID)
	}
	return json.Marshal(u)
}

// update first collects the keys of changed rows. The rows then come from one state.
type update api.DirectoryUpdate

func newUpdate(after api.DirectoryPosition) *update {
	return &update{
		DirectoryPosition: after,
		Services:          map[string]*api.Service{},
		Nodes:             map[string]*api.Node{},
		Clients:           map[string]*api.TunnelClient{},
		Transfers:         map[string]*api.Transfer{},
	}
}

func (u *update) rows() int {
	return len(u.Services) + len(u.Nodes) + len(u.Clients) + len(u.Transfers)
}

// precedes reports whether the log leads from the update's position to the state.
func (u *update) precedes(state *fsm.State) bool {
	return u.Index != 0 && u.ClusterID == state.ClusterID() && u.Epoch == state.Epoch() && u.Index <= state.Index()
}

// scan follows the log until done, or for api.DirectoryWait. Discarded changes make the update full.
func (u *update) scan(ctx context.Context, store feature.Store, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, api.DirectoryWait)
	defer cancel()
	buf := make([]*fsm.Changes, 0, scanChunk)
	for !done() && ctx.Err() == nil {
		entries, upTo, more, err := store.Changes(u.Index, buf)
		if errors.Is(err, api.ErrCompacted) {
			u.Full = true
			return nil
		}
		if err != nil {
			return err
		}
		for _, entry := range entries {
			for _, change := range entry.Rows {
				u.note(change.Row)
			}
		}
		u.Index = max(u.Index, upTo)
		if len(entries) < scanChunk && !done() {
			select {
			case <-more:
			case <-ctx.Done():
			}
		}
	}
	return nil
}

func (u *update) note(row any) {
	switch row := row.(type) {
	case *fsm.Service:
		u.Services[row.Name] = nil
	case *fsm.Node:
		u.Nodes[row.ID] = nil
	case *fsm.Client:
		u.Clients[row.ID] = nil
	case *fsm.Transfer:
		u.Transfers[row.ID] = nil
	}
}

func noteAll[R any](u *update, rows []*R) {
	for _, row := range rows {
		u.note(row)
	}
}

// fill gives each key its row. The keys of deleted rows keep nil.
func fill[R, V any](views map[string]*V, read func(string) *R, view func(*R) *V) {
	for key := range views {
		if row := read(key); row != nil {
			views[key] = view(row)
		}
	}
}
