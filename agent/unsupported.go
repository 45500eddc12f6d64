package agent

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
)

// warnUnsupported is the topic of the alarm for a server that zero does not drive. The alarm lasts until another server
// answers, so it also covers a hang.
const warnUnsupported = "unsupported"

// checkSupport judges the last query, and reports whether the server is unsupported. Such a server gets no role and no
// lease. It never counts as hung, because nothing would fence it for a failover.
func (a *Agent) checkSupport(ctx context.Context) bool {
	trouble := a.View().Trouble
	answers := errors.Is(trouble, mysql.ErrUnsupported)
	switch {
	case answers:
		a.warn(warnUnsupported, "its agent leaves it alone, and it takes no part in switches or failovers: "+trouble.Error())
		a.disown(ctx)
	case trouble == nil || mysql.Answered(trouble):
		a.warn(warnUnsupported, "")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if answers {
		a.dead, a.identity = false, ""
	}
	if a.unsupported() {
		a.mute = muteness{}
	}
	return a.unsupported()
}

// unsupported reports whether zero does not drive the server that last answered. The caller holds mu.
func (a *Agent) unsupported() bool { return a.warnings[warnUnsupported] != "" }

// leavesAlone reports whether the agent ignores its grants.
func (a *Agent) leavesAlone() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.unsupported()
}

// disown forgets the identity of a supported server that ran here before. The next agent process then kills nothing, even
// if the server hangs and cannot say what it is.
func (a *Agent) disown(ctx context.Context) {
	if a.memory.Get().ServerID == "" {
		return
	}
	_, release, free := a.turn.Try(ctx)
	if !free {
		return // the next check tries again
	}
	defer release()
	m := a.memory.Get()
	m.ServerID = ""
	if err := a.remember(m); err != nil {
		a.log.Warn("cannot store that the server is unsupported", "datasource", a.db.Address(), "error", err)
	}
}
