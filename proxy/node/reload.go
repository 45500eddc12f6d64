package node

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

// evacuationWait bounds the wait for clients that move to other nodes before a reload.
const evacuationWait = 2 * time.Second

// Registered reports whether the keepers have the node's registration.
func (n *Node) Registered() bool { return n.registration.current() != nil }

// Evacuate asks the clients to move to other nodes, if there are any, and waits briefly. The ports must still be open.
func (n *Node) Evacuate(ctx context.Context) {
	n.web.server.SetKeepAlivesEnabled(false)
	if len(n.others()) == 0 {
		return
	}
	n.stopping.Store(true)
	n.logins.wakeAll()
	ctx, cancel := context.WithTimeout(ctx, evacuationWait)
	defer cancel()
	for len(n.dir.ClientsAt(n.cfg.ID)) > 0 && wait.Sleep(ctx, 10*time.Millisecond) {
	}
}

// Withdraw ends the registration for good, so that a successor can have the node's name and ports.
// The remaining clients log in again.
// Running streams go on until Run ends. Call it only after Run was called.
func (n *Node) Withdraw() {
	n.stopping.Store(true)
	n.ports.close()
	n.withdraw()
	<-n.offline
	n.registration.ref.Store(nil)
	n.logins.wakeAll()
}
