package node

import (
	"context"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
)

// process is one run of a client's program. Its streams outlive its logins, but not the login of another process.
type process struct {
	instance string
	epoch    uint64          // of its last login at this node
	ctx      context.Context // ends when the process is replaced
	replaced context.CancelFunc
}

// processes holds the processes that have logged in at this node, and that no other has replaced.
type processes struct {
	dir *directory.Directory

	mu       sync.Mutex
	byClient map[string][]*process
}

// enter notes a committed login.
func (t *processes) enter(l *login) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.find(l)
	if p == nil {
		p = &process{instance: l.instance}
		p.ctx, p.replaced = context.WithCancel(context.Background())
		t.byClient[l.ClientID] = append(t.byClient[l.ClientID], p)
	}
	p.epoch = l.epoch
	t.judge(l.ClientID)
}

// follow compares a client's processes with the directory.
func (t *processes) follow(clientID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judge(clientID)
}

// tie breaks a stream connection of a login once its process is replaced. A host that has vanished sends no reset itself.
// The connection's owner then reads an end without a fin chunk, and resets the stream. A close would not wake a parked stream.
func (t *processes) tie(l *login, socket *ingress.Conn) (untie func() bool) {
	sever := func() { // each call fails only on a connection that has ended
		_ = socket.SetLinger(0)
		_ = socket.TCPConn.CloseRead()
		_ = socket.TCPConn.CloseWrite()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.find(l)
	if p == nil {
		sever()
		return func() bool { return false }
	}
	return context.AfterFunc(p.ctx, sever)
}

// The methods below need t.mu.

func (t *processes) find(l *login) *process {
	for _, p := range t.byClient[l.ClientID] {
		if p.instance == l.instance {
			return p
		}
	}
	return nil
}

// judge ends the processes whose client is deleted, or has logged in from another process since.
func (t *processes) judge(clientID string) {
	index := t.dir.Index() // before the row, which is then at least as new
	c := t.dir.Client(clientID)
	rest := slices.DeleteFunc(t.byClient[clientID], func(p *process) bool {
		if index >= p.epoch && (c == nil || c.Login != nil && c.Login.Instance != p.instance) {
			p.replaced()
		}
		return p.ctx.Err() != nil
	})
	t.byClient[clientID] = rest
	if len(rest) == 0 {
		delete(t.byClient, clientID)
	}
}
