package agent

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// sessionLister is a database that lists its replication sessions.
type sessionLister interface {
	Readers(ctx context.Context) (mysql.Readers, error)
}

// watchStrangers checks once per heartbeat who acknowledges a primary's commits (R28), until ctx ends.
func (a *Agent) watchStrangers(ctx context.Context) {
	db, able := a.db.(sessionLister)
	for able {
		select {
		case <-ctx.Done():
			return
		case <-time.After(a.contact.Interval()):
			a.lookForStrangers(ctx, db)
		}
	}
}

func (a *Agent) lookForStrangers(ctx context.Context, db sessionLister) {
	a.mu.Lock()
	grants, state, m := a.contact.Grants(), a.server.State(), a.memory.Get()
	a.mu.Unlock()
	switch {
	case len(grants) == 0 || len(grants[0].Members) == 0:
		return // the record is unknown
	case grants[0].Primary.Address != a.db.Address() || len(grants[0].Members) == 1:
		a.strangers.Forget()
		a.alarms.SetWarning(warnStrangers, "")
		return
	case !state.Reachable || !m.Admits(state):
		return
	}
	appeared, err := a.strangers.Look(ctx, db.Readers, grants[0])
	switch {
	case appeared:
		a.contact.Hurry()
	case mysql.Answered(err):
		a.alarms.SetWarning(warnStrangers, "cannot check which replicas acknowledge writes: "+err.Error()+"; grant the agent's account what `zeroagent init --print-sql` prints")
	case err != nil: // a server that does not answer has its own alarm
		a.log.Debug("which replicas acknowledge writes is not known", "error", err)
	}
	if err == nil {
		a.alarms.SetWarning(warnStrangers, "")
	}
}
