package node

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// flow is a transfer that has carried a stream through this node.
type flow struct {
	*api.Transfer
	networks tunnel.Networks
	ctx      context.Context // its end cuts the transfer's streams
	cancel   context.CancelFunc
	http     atomic.Pointer[httpPool] // keeps streams between HTTP requests
}

// dropIdle makes later HTTP requests open new streams.
func (f *flow) dropIdle() {
	if old := f.http.Swap(nil); old != nil {
		old.close()
	}
}

// flows finds the running streams of a transfer.
type flows struct {
	ctx      context.Context
	dir      *directory.Directory
	visitors tunnel.VisitorLog

	mu   sync.Mutex
	byID map[string]*flow
}

// get returns nil if the transfer does not exist. The lock orders the lookup before the cut of a deleted transfer.
func (t *flows) get(id string) *flow {
	t.mu.Lock()
	defer t.mu.Unlock()
	row, f := t.dir.Transfer(id), t.byID[id]
	if client, forUsers := strings.CutPrefix(id, userPrefix); forUsers {
		row = usersTransfer(t.dir.Client(client))
	}
	if f != nil && (row == nil || row.Index != f.Index) {
		t.cut(f)
		f = nil
	}
	if f == nil && row != nil {
		f = &flow{Transfer: row, networks: tunnel.ParseNetworks(row.AllowFrom)}
		f.ctx, f.cancel = context.WithCancel(t.ctx)
		t.byID[id] = f
	}
	return f
}

func (t *flows) cut(f *flow) {
	delete(t.byID, f.ID)
	f.cancel()
}

// follow cuts the streams of deleted transfers and of kicked clients.
// It also keeps HTTP requests off the route to a target's previous login.
func (t *flows) follow(u directory.Update) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, change := range u.Transfers {
		if change.Old == nil {
			continue
		}
		if f := t.byID[change.Old.ID]; f != nil && (change.New == nil || change.New.Index != f.Index) {
			t.cut(f)
		}
	}
	for _, change := range u.Clients {
		if old, now := change.Old, change.New; old != nil && (now == nil || old.Login != nil && now.Login == nil && now.Ended == api.EndedKicked) {
			if f := t.byID[userPrefix+old.ClientID]; f != nil {
				t.cut(f)
			}
		}
		if change.Old == nil || change.Old.Login == nil || change.New == nil {
			continue
		}
		kicked := change.New.Login == nil && change.New.Ended == api.EndedKicked
		for _, row := range t.dir.TransfersOf(change.New.ClientID) {
			if f := t.byID[row.ID]; f != nil && kicked {
				t.cut(f)
			} else if f != nil {
				f.dropIdle()
			}
		}
	}
}
