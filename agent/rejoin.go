package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// startAfter is how long keepers must know of a primary's death without a failover before the server restarts as
// primary. A failover begins much sooner.
const startAfter = clock.Default

// MayStart returns nil if the dead server may start with the current ServerConf, otherwise the reason to wait. A
// replaced primary must truncate its unacknowledged transactions. A primary that keeps its role must not, because
// MariaDB also truncates recently acknowledged transactions. So the start waits for the keepers' decision. Starting
// earlier risks only a rebuild.
func (a *Agent) MayStart(ctx context.Context) error {
	if a.replacing().suspended {
		return nil // the clone starts the server
	}
	select {
	case <-a.looked:
	default:
		return errors.New("this agent was just started, and has not looked at the server yet")
	}
	dead := a.checkDead(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	m, now := a.memory.Get(), time.Now()
	heard := a.heard && a.answered.After(a.diedAt) && now.Sub(a.answered) < silence
	settled := len(a.grants) == 0 || m.Stamp.Step == api.StepIdle || m.Stamp.Generation == 0
	since := a.diedAt
	if a.contact.After(since) {
		since = a.contact
	}
	switch {
	case !dead: // running, or never seen
		return nil
	case m.Lost():
		return nil
	case !heard:
		return fmt.Errorf("no keeper has answered since the server died: whether it is still the primary is not known")
	case !settled:
		return fmt.Errorf("a switch is open, and takes the role away or gives it back (stamp %s)", m.Stamp)
	case now.Sub(since) < startAfter:
		return fmt.Errorf("the keepers have known for %v that the server is dead, and may take another within %v", now.Sub(since).Round(time.Millisecond), startAfter)
	}
	return nil
}

// againAsReplica kills a server that is in crash recovery when its role is permanently lost. The next start reads the
// new ServerConf and truncates the transactions that recovery has not committed.
func (a *Agent) againAsReplica() {
	if a.cfg.ServerConf == "" || !a.isDead() || a.replacing().suspended {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	switch err := a.db.Kill(ctx, a.DataDir()); {
	case err == nil:
		a.log.Warn("the server was being started as a primary, and is not one any more: killed, to be started as a replica", "datasource", a.db.Address())
	case !errors.Is(err, mysql.ErrNoProcess):
		a.log.Warn("the server is being started as a primary, and is not one any more: it may have to be rebuilt", "datasource", a.db.Address(), "error", err)
	}
}
