package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// Topics of warnings.
const (
	warnKill    = "kill"
	warnStart   = "start"
	warnErrants = "errant"

	warnUnacked   = "unacknowledged" // commits wait for an acknowledgement
	warnUnsynced  = "unsynced"       // commits should wait, but do not
	warnBypass    = "bypass"
	warnHung      = "hung"
	warnEvents    = "events"
	warnLogin     = "login"
	warnBlocked   = "blocked"    // the server may block hosts
	warnRewound   = "rewound"    // the data files are older than the binary log
	warnStrangers = "strangers"  // who acknowledges cannot be checked
	warnStill     = "standstill" // commits wait for something else
)

// deadLook is the pause between checks for a dead server's return.
const deadLook = 50 * time.Millisecond

// warn sets a topic's alarm, independent of the level's alarm. An empty text clears it.
func (a *Agent) warn(about, text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.warnings[about] == text {
		return
	}
	if text == "" {
		delete(a.warnings, about)
		return
	}
	a.warnings[about] = text
	a.log.Error("this server needs a person", "datasource", a.db.Address(), "alarm", text)
}

// alarms joins all current alarms. The caller holds mu.
func (a *Agent) alarms() string {
	var all []string
	if a.alarm != "" {
		all = append(all, a.alarm)
	}
	for _, about := range slices.Sorted(maps.Keys(a.warnings)) {
		all = append(all, a.warnings[about])
	}
	return strings.Join(all, "; ")
}

// DataDir is the server's data directory, empty if it was never seen.
func (a *Agent) DataDir() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state.DataDir != "" {
		return a.state.DataDir
	}
	return a.memory.Get().DataDir
}

func (a *Agent) isDead() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.dead
}

// died records the server's death and reports it to the keepers at once.
func (a *Agent) died() {
	a.mu.Lock()
	a.changes++
	told, expected := a.dead, a.replaced.suspended
	a.dead, a.state.Reachable = true, false
	if !told {
		a.diedAt = time.Now()
	}
	a.mu.Unlock()
	if !told && !expected {
		a.log.Error("the database server is dead: its process is gone", "datasource", a.db.Address())
	}
	poke(a.hurry)
	poke(a.look)
}

// checkDead asks whether a server that does not answer is dead.
func (a *Agent) checkDead(ctx context.Context) bool {
	if a.isDead() {
		return true
	}
	if !a.db.Dead(ctx, a.DataDir()) {
		return false
	}
	a.died()
	return true
}

// mourn notices the end of the server's process at once, independent of any connection.
func (a *Agent) mourn(ctx context.Context) {
	var gone <-chan struct{}
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-a.attached:
			gone = p.Gone
		case <-gone:
			gone = nil
			a.died()
		}
	}
}

// attach tracks the server's process and detects a restart.
func (a *Agent) attach(ctx context.Context, seen mysql.State, answers bool) {
	p, err := a.db.Attach(ctx, a.DataDir())
	// A server can die between its answer and the search for its process. Only a repetition deserves an alarm.
	// A killed server leaves its socket behind, which refuses connections.
	vanished := answers && (errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ESRCH) || errors.Is(err, syscall.ECONNREFUSED))
	a.mu.Lock()
	excused := vanished && !a.vanished
	a.vanished = vanished
	a.mu.Unlock()
	if err != nil {
		if answers && !excused || errors.Is(err, mysql.ErrCannotKill) {
			a.warn(warnKill, "cannot kill the server if its lease ends and it hangs: "+err.Error())
		}
		return
	}
	a.warn(warnKill, "")
	a.mu.Lock()
	before, dead, rejoined := a.pid, a.wasDead, a.rejoined
	a.pid = p.PID
	if answers {
		a.wasDead, a.rejoined = false, false
	}
	a.mu.Unlock()
	if before != p.PID {
		select {
		case <-a.attached: // drop the previous process
		default:
		}
		a.attached <- p // never blocks: one slot, one sender
	}
	if answers && !rejoined && (dead || before != 0 && before != p.PID) {
		a.cameBack(ctx, seen)
	}
}

// cameBack checks a restarted server before any other action (R21). The server must start read-only, neither
// replicating nor acknowledging.
func (a *Agent) cameBack(ctx context.Context, seen mysql.State) {
	var wrong []string
	_, release, free := a.turn.Try(ctx)
	if !free {
		a.lease.Suspect() // an order is already changing the server
		return
	}
	defer release()
	if !seen.ReadOnly {
		wrong = append(wrong, "it came up writable: set read_only=1")
		a.lease.Suspect()
		if err := a.db.SetReadOnly(ctx); err != nil {
			wrong = append(wrong, "it could not be made read-only: "+err.Error())
		} else {
			a.acted(func(s *mysql.State) { s.ReadOnly = true })
		}
	}
	if r := seen.Replication; r != nil && (r.IORunning != "No" || r.SQLRunning != "No") {
		wrong = append(wrong, "it began to replicate automatically, which deletes its relay log: set skip_slave_start")
	}
	if seen.SemiSync.ReplicaEnabled {
		wrong = append(wrong, "it acknowledges before the record names it: set rpl_semi_sync_slave_enabled=0")
	}
	text := ""
	if len(wrong) > 0 {
		text = "my.cnf: when the server was started, " + strings.Join(wrong, "; ")
	}
	a.log.Info("the database server was restarted", "datasource", a.db.Address(), "read_only", seen.ReadOnly)
	a.warn(warnStart, text)
}

// kill ends the server's process. Queued statements die with it, and no session that waits for an acknowledgement gets
// an OK (R22).
func (a *Agent) kill(ctx context.Context, why string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	a.log.Error("killing the database server", "datasource", a.db.Address(), "why", why)
	if err := a.db.Kill(ctx, a.DataDir()); err != nil {
		a.warn(warnKill, "cannot kill the server: "+err.Error())
		a.log.Error("the database server could not be killed", "datasource", a.db.Address(), "error", err)
		return err
	}
	a.died()
	return nil
}

// killTimeout bounds the wait for a killed server to be gone.
const killTimeout = 5 * time.Second

// server shows the agent's knowledge of its server to the lease.
type server struct{ a *Agent }

func (s server) Dead() bool                                  { return s.a.isDead() }
func (s server) CheckDead(ctx context.Context) bool          { return s.a.checkDead(ctx) }
func (s server) Kill(ctx context.Context, why string) error  { return s.a.kill(ctx, why) }
func (s server) Acted(change func(*mysql.State)) mysql.State { return s.a.acted(change) }
func (s server) Recheck()                                    { poke(s.a.look) }
func (s server) SetWarning(topic, text string)               { s.a.warn(topic, text) }
