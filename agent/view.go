package agent

import (
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
)

// View is an agent's status, for health checks and metrics.
type View struct {
	Reachable bool  // the server answers
	Trouble   error // why not
	ReadOnly  bool
	Role      string        // primary, replica or none; empty if unreachable
	Alarm     string        // problems that need an operator
	Heard     bool          // a keeper answered since the start
	Silence   time.Duration // since a keeper answered
	Cloning   bool          // a clone replaces the server's data
	Threads   mysql.Threads
	Failsafe  FailsafeView
	Guard     GuardView
}

// FailsafeCounts count since the start.
type FailsafeCounts struct{ Rounds, Failed, Lent, Promised, Begun uint64 }

// FailsafeView is the status of failsafe, for metrics.
type FailsafeView struct {
	On      bool          // the group uses failsafe
	Holds   bool          // promises keep the server writable
	Since   time.Time     // when Holds became true
	Left    time.Duration // of the failsafe lease
	Ended   string        // why failsafe last ended; empty: never
	EndedAt time.Time
	Promise time.Duration // left of the promise that this agent gave
	FailsafeCounts
}

// GuardView is the guard's status, for metrics.
type GuardView struct {
	On    bool // a guard is configured
	Works bool
}

// View returns the current status.
func (a *Agent) View() View {
	latest, now := a.contact.Last(), a.server.Status()
	s := now.State
	return View{
		Reachable: s.Reachable, Trouble: now.Trouble, ReadOnly: s.ReadOnly, Role: convert.Role(s), Alarm: now.Alarm,
		Heard: latest.Heard, Silence: time.Since(latest.Answered), Cloning: now.Clone.Runs() && !now.Clone.Restarting, Threads: s.Replication.Threads(),
		Failsafe: a.viewFailsafe(),
		Guard:    GuardView{On: a.cfg.Guard != nil, Works: a.lease.Guarded()},
	}
}

// Ready returns nil if the server answers and a keeper has answered since the start. View.Silence shows a later loss of
// the keepers.
func (a *Agent) Ready() error {
	v := a.View()
	switch conflict := a.contact.Last().Conflict; {
	case conflict != "":
		return errors.New(conflict)
	case v.Trouble != nil:
		return fmt.Errorf("the database server %s: %w", a.db.Address(), v.Trouble)
	case !v.Reachable:
		return fmt.Errorf("the database server %s was not asked yet", a.db.Address())
	case !v.Heard:
		return errors.New("no keeper has answered yet")
	}
	return nil
}

func (a *Agent) viewFailsafe() FailsafeView {
	s := a.failsafe.Status()
	return FailsafeView{
		On: a.memory.Get().Failsafe, Holds: !s.Since.IsZero(), Since: s.Since, Left: s.Left, Ended: s.Ended, EndedAt: s.EndedAt,
		Promise: a.promises.Left(), FailsafeCounts: FailsafeCounts(s.Counts),
	}
}
