package replication

import (
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// Released notices commits that a primary confirmed without a replica's acknowledgement. A KILL does that on MariaDB (R28).
// On both flavours so does every setting that turns semi-sync off, however briefly (R37).
type Released struct {
	address string
	file    statefile.File
	server  Server
	managed func() bool
	log     hclog.Logger

	// Look's goroutine owns these.
	last    mysql.State
	stuck   bool // commits waited at the last two looks, and none ended in between
	saved   releases
	unsaved bool // a failed write was logged

	mu sync.Mutex
	releases
	reportedOff bool // the last heartbeat said that semi-sync is off, so the keepers did not take its position
}

// releases is what the next agent process needs to go on. It is in released.json.
type releases struct {
	Started        int64  `json:"started,omitempty"` // of the server process whose commits must wait; 0: none must
	SwitchOffs     uint64 `json:"switchOffs,omitempty"`
	Unacknowledged uint64 `json:"unacknowledged,omitempty"`
	Lapsed         bool   `json:"lapsed,omitempty"` // the last look found that semi-sync is or was off
	Off            bool   `json:"off,omitempty"`    // it was still off then

	Untold    string `json:"untold,omitempty"` // a position that covers the released commits
	BySetting bool   `json:"bySetting,omitempty"`

	unknown bool // the file was unreadable, and no look has followed
}

// AssumeWorst makes the next look count every commit so far as released.
func (r *releases) AssumeWorst(error) { r.unknown = true }

// Load prepares r, and reads what the previous agent process has left in dir. managed says whether the agent manages semi-sync.
func (r *Released) Load(env Env, dir string, managed func() bool) {
	r.address, r.log, r.managed, r.file = env.Address, env.Log, managed, statefile.Released.In(dir)
	r.server = env.Server
	if _, err := r.file.Read(&r.saved); err != nil {
		r.log.Warn("cannot tell whether semi-sync was turned off while no agent ran", "error", err)
	}
	r.releases = r.saved
}

// Look takes the server's next state and the newest grants. It reports whether the keepers should hear of a release at once.
func (r *Released) Look(s mysql.State, grants []api.Grant) (news bool) {
	excused := !r.managed() || s.Replication != nil || len(grants) > 0 && (grants[0].Degraded || grants[0].Primary.Address != r.address)
	// A power cut tears the file too, but the keepers compare a restarted primary with its replicas (R29).
	unknown := r.saved.unknown && !excused && r.server.Status().Memory.Admits(s)
	r.mu.Lock()
	r.unknown = false
	was := r.releases
	killed := r.killed(s)
	r.follow(s, excused, len(grants) > 0)
	// R37: the look after a lapse gives the final position, because a look may read the position before the counters.
	bySetting := r.Lapsed || was.Lapsed && was.Started == s.Started
	counted := r.Started != 0 && r.Started == was.Started && r.Unacknowledged > was.Unacknowledged // also while no agent ran
	if killed || bySetting || counted || unknown {
		r.Untold, r.BySetting = s.GTIDBinlogPos, bySetting || s.Flavor == mysql.MySQL
	}
	now := r.releases
	r.mu.Unlock()
	r.last = s
	if now.Lapsed && !was.Lapsed {
		r.log.Warn("semi-sync was off on the primary: clients may have got OK for writes that no replica has", "datasource", r.address)
	}
	r.save(now)
	return now.Lapsed != was.Lapsed || !bySetting && (killed || counted)
}

// killed reports whether a KILL may have released a commit. A server that counts that commit as acknowledged is judged by its KILLs.
func (r *Released) killed(s mysql.State) (released bool) {
	was, now := r.last.SemiSync, s.SemiSync
	ended, same := now.Acknowledged != was.Acknowledged, s.Started == r.last.Started && now.SourceActive
	counted := was.SourceActive && now.Unacknowledged > was.Unacknowledged
	killed := s.Kills != r.last.Kills && s.Flavor != mysql.MySQL // there a killed commit goes on waiting
	released = same && (counted || r.stuck && ended && killed)
	// Commits that still wait after a release count as stuck, because the next KILL may follow at once.
	r.stuck = same && now.WaitSessions > 0 && (released || was.WaitSessions > 0 && !ended)
	return released
}

// follow notes whether the server's commits must wait, and whether they did. They must from the server's opening, or from the
// return of semi-sync in a degraded group, until the server is excused. granted means that a keeper has named its role.
func (r *Released) follow(s mysql.State, excused, granted bool) {
	now := s.SemiSync
	waits, watched := now.SourceEnabled && now.SourceActive, r.Started != 0 && r.Started == s.Started
	opened := r.last.Started == s.Started && (!r.last.Leads() || r.last.Replication != nil) // a promotion turns semi-sync on first
	if excused || !watched && !(granted && s.Leads() && (waits || opened)) {
		r.releases = releases{Untold: r.Untold, BySetting: r.BySetting}
		return
	}
	// MySQL's shutdown turns only the status off. That must not refuse every failover, because the closed binary log gives the end (R32).
	sound, _ := now.Sound()
	r.Off = !waits && !(s.Flavor == mysql.MySQL && now.SourceEnabled && sound)
	r.Lapsed = !waits || watched && r.lapsedMeanwhile(now)
	r.Started, r.SwitchOffs, r.Unacknowledged = s.Started, now.SwitchOffs, now.Unacknowledged
}

// lapsedMeanwhile reports whether commits that wait now may not have waited at some time since the last look.
func (r *Released) lapsedMeanwhile(now mysql.SemiSync) bool {
	was := r.last.SemiSync
	// FLUSH STATUS, a reset of the binary log and a reinstalled plugin zero the counters, and so hide a switch-off.
	zeroed := now.Acknowledged < was.Acknowledged || now.SwitchOffs < r.SwitchOffs
	return now.SwitchOffs != r.SwitchOffs && now.SwitchOffs > 0 ||
		zeroed && (was.WaitSessions > 0 || now.SwitchOffs > 0) ||
		!now.WaitNoReplica && now.Unacknowledged > r.Unacknowledged || // MariaDB leaves the status on without a replica
		was.WaitPoint != "" && was.WaitPoint != now.WaitPoint // a commit between the two points waits at neither
}

// save writes a changed state.
func (r *Released) save(now releases) {
	if now == r.saved {
		return
	}
	r.saved = now
	err := r.file.Write(now)
	if err != nil && !r.unsaved {
		r.log.Warn("the next agent process may not notice that semi-sync was turned off", "error", err)
	}
	r.unsaved = err != nil
}

// Report adds the releases to a heartbeat.
func (r *Released) Report(beat *api.AgentHeartbeatRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	beat.Released, beat.SemiSync.WasOff, beat.SemiSync.StillOff = r.Untold, r.BySetting, r.Off
	r.reportedOff = r.Off
}

// Told notes that a keeper has answered the last heartbeat, which had that position.
func (r *Released) Told(position string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Untold == position && !r.reportedOff {
		r.Untold, r.BySetting = "", false
	}
}
