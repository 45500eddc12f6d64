package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// A primary's server may start with less than it had: from an older image, from a backup, or without the end of its binary
// log. Each server process therefore needs the keepers' admission before it opens for writes (R29).

// RestartDatabase is a database that knows its position at its start, and can skip GTIDs.
type RestartDatabase interface {
	SetAtStart(ctx context.Context) (gtid.Set, error)
	SkipSequence(ctx context.Context, past mysql.GTIDPos) error
	Crashed(ctx context.Context) (bool, error)
}

// Restarts tracks the server's processes and their admission.
type Restarts struct {
	Env
	Database RestartDatabase // optional
	Memory   Memory
	Dir      string // the agent's data directory
	Boot     string // the host's boot id

	LastRecovery func(context.Context) (int64, error) // [mysql.LastRecovery]; optional

	looking     sync.Mutex // held by Look, and taken before mu; guards the next three
	crash       storedCrash
	redo        Redo
	redoUnsaved bool // the file has an older one

	mu    sync.Mutex // taken before the server's lock
	start Start
}

// Start is what the agent knows about the start of its server's process.
type Start struct {
	started  int64 // the process that the next five fields describe
	early    bool  // they were read in its first second, so they may describe an earlier process with the same start time
	position gtid.Set
	crashed  bool // the process before it ended without a shutdown, or its end is unknown
	rewound  bool // its data files are older than its binary log
	ahead    bool // its data files may have more than its binary log

	before    string // the last position of an admitted process
	promised  int64  // the process that all replicas accepted in a failsafe round
	lastCrash int64  // see LastCrash
}

// describes reports whether the start was certainly read from the process that s shows.
func (st Start) describes(s mysql.State) bool { return st.started == s.Started && !st.early }

// AfterCrash reports whether the process that s shows may have begun with a crash recovery.
func (st Start) AfterCrash(s mysql.State) bool { return st.describes(s) && st.crashed }

// Load reads what the agent's previous process stored. Call it before Look.
func (r *Restarts) Load() {
	r.loadRedo()
	r.loadCrash()
}

// Hold returns the state, which cannot change before release.
func (r *Restarts) Hold() (_ Start, release func()) {
	r.mu.Lock()
	return r.start, r.mu.Unlock
}

// now returns the state and the server's status at one instant.
func (r *Restarts) now() (Start, health.Status) {
	start, release := r.Hold()
	defer release()
	return start, r.Server.Status()
}

// Look notes an admitted process's position, or reads the position with which another process started.
//
// A process is known by its start time in whole seconds. A reading counts only once that second is over, because no later
// process can then have the same start time.
func (r *Restarts) Look(ctx context.Context, s mysql.State) {
	r.looking.Lock()
	defer r.looking.Unlock()
	r.mu.Lock()
	admitted, known := r.Memory.Get().Admits(s), r.start.describes(s)
	if admitted {
		r.start.before = s.GTIDBinlogPos
	}
	r.mu.Unlock()
	r.keepRedo(s, admitted)
	if admitted || known || r.Database == nil {
		return
	}
	atStart, err := r.Database.SetAtStart(ctx)
	if err != nil {
		r.Log.Warn("privileged writes since the server's start cannot be told from older ones", "datasource", r.Address, "error", err)
		logged, err1 := gtid.Parse(s.GTIDBinlogPos)
		applied, err2 := gtid.Parse(s.GTIDSlavePos)
		if atStart = logged.Union(applied); cmp.Or(err1, err2, atStart.Err()) != nil {
			return // heartbeats report the position as unread, and the keepers admit no such process
		}
	}
	crashed, err := r.Database.Crashed(ctx)
	if err != nil {
		r.Log.Warn("the binary log does not show how the server last stopped, so that counts as a crash", "datasource", r.Address, "error", err)
		crashed = true
	}
	r.noteCrash(ctx, s, crashed)
	rewound := r.dataBehindLog(s, crashed)
	r.mu.Lock()
	r.start.started, r.start.position, r.start.rewound, r.start.ahead = s.Started, atStart, rewound, r.redo.MayBeAhead(s)
	r.start.early, r.start.crashed = s.Uptime == 0, crashed
	r.mu.Unlock()
	r.Keepers.Hurry()
}

// Report builds the request for an admission, or returns nil if the process needs none.
func (st Start) Report(now health.Status) *api.Restart {
	s := now.State
	if !s.Reachable || now.Memory.Admits(s) || now.Clone.Rewinding {
		return nil
	}
	report := &api.Restart{AtStart: st.position.String(), Before: st.before, SyncBinlog: s.SyncBinlog == 1, Unread: !st.describes(s)}
	if at, forked := st.fork(now); forked {
		report.AtStart, report.Unread, report.Rewound = at.String(), false, st.rewound && st.started == s.Started
	}
	return report
}

// Unadmitted returns the request for an admission, or nil, and the process that it is about.
func (r *Restarts) Unadmitted() (_ *api.Restart, started int64) {
	start, now := r.now()
	return start.Report(now), now.State.Started
}

// Promised records that every recorded replica has compared that process with itself, and has promised.
func (r *Restarts) Promised(started int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start.promised = started
}

// PrimaryBehind reports whether the keepers found that the restarted primary lacks what its replicas have received.
func PrimaryBehind(grant api.Grant) bool { return grant.Admission != nil && grant.Admission.Behind }

// NoteAdmission updates the memory of a primary's agent from a grant. A privileged write on a primary that is behind takes
// a GTID that replicas know as another transaction. The memory keeps the fork, because a further restart would hide it.
func (r *Restarts) NoteAdmission(m rolestate.Memory, grant api.Grant) rolestate.Memory {
	start, now := r.now()
	s := now.State
	_, forked := storedFork(m, s)
	switch mine := grant.Primary.Address == m.Address; {
	case !s.Reachable:
	case mine && grant.Open && m.Admits(s):
		m.Admitted, m.Forked, m.Fork = s.Started, false, ""
	case mine && PrimaryBehind(grant) && !forked && start.describes(s):
		m.Forked, m.Fork = true, start.position.String()
		if _, forked = storedFork(m, s); !forked {
			m.Forked, m.Fork = false, ""
		}
	case !forked || s.Replication != nil && !mine:
		m.Forked, m.Fork = false, "" // the server was restored again, or rebuilt
	}
	return m
}

// Admit returns nil if the server's process may open for writes (R29). The caller holds the role lock.
func (r *Restarts) Admit(ctx context.Context, s mysql.State) error {
	m := r.Memory.Get()
	if m.Admits(s) {
		return nil
	}
	start, _ := r.now()
	grants := r.Keepers.Grants()
	switch {
	case len(grants) > 0 && PrimaryBehind(grants[0]):
		return api.Errorf(api.MayLoseWrites, "%s was restarted, and lacks what its replicas have received", r.Address)
	case start.promised == s.Started:
	case len(grants) == 0 || grants[0].Admission != nil && grants[0].Admission.Started != s.Started:
		r.Keepers.Hurry()
		return api.Errorf(api.NotReady, "%s was restarted, and the keepers have not compared it with its replicas yet", r.Address)
	case grants[0].Admission != nil && grants[0].Admission.Skip && grants[0].Site.Writes(): // R49: a source sends the same transactions again
		if err := r.skipSequence(ctx, s, grants[0].Admission.Past); err != nil {
			r.Alarms.SetAlarm("this server should be writable and is not: " + err.Error())
			return convert.Error(err)
		}
	}
	r.Alarms.SetWarning(finding.DataRewound, "") // a single server opens with what it has
	m.Admitted, m.Forked, m.Fork = s.Started, false, ""
	return r.Memory.Write(m)
}

// ReceivedNoMore refuses a restarted primary that lacks what this replica has received. Failsafe asks in the keepers' place.
func (r *Restarts) ReceivedNoMore(ctx context.Context, primary *api.Restart) error {
	has, err := gtid.Parse(primary.AtStart)
	if err != nil || primary.Unread || primary.Rewound {
		return api.Errorf(api.NoPromise, "the primary was restarted, and its position is not known")
	}
	s, err := r.Server.Probe(ctx)
	if err != nil {
		return err
	}
	if s.Empty { // R42
		return api.Errorf(api.NoPromise, "the primary was restarted, and %s is empty, so it cannot say what it had received", r.Address)
	}
	if s.Flavor == mysql.MySQL && !s.Sets().Received.Covers(has) { // its recovery commits what no replica has acknowledged
		return api.Errorf(api.NoPromise, "the primary was restarted at %q, and %s has not received all of that yet", primary.AtStart, r.Address)
	}
	if r.Memory.Get().Host.Crashed && !primary.SyncBinlog { // R36: the mark may be too low
		return api.Errorf(api.NoPromise, "the primary was restarted without sync_binlog=1, and %s may have more, because its host went down uncleanly", r.Address)
	}
	if mark := r.Server.Status().HighWater; !has.Covers(mark) {
		return api.Errorf(api.NoPromise, "the primary was restarted at %q, and %s has received %s", primary.AtStart, r.Address, mark)
	}
	return nil
}

func (r *Restarts) skipSequence(ctx context.Context, s mysql.State, position string) error {
	if s.Flavor == mysql.MySQL {
		return reusesNone(s, position)
	}
	if r.Database == nil {
		return fmt.Errorf("skip GTIDs: %w", errors.ErrUnsupported)
	}
	past, err := mysql.ParseGTIDPos(position)
	if err != nil {
		return err
	}
	r.Log.Warn("skipping GTIDs, because a replica may have other transactions under the next ones", "datasource", r.Address, "past", position)
	return r.Database.SkipSequence(ctx, past)
}

// reusesNone refuses a MySQL primary whose next GTIDs name other transactions on a replica. MySQL always takes the lowest
// free number, so only a new UUID avoids them.
func reusesNone(s mysql.State, position string) error {
	past, _ := gtid.Parse(position) // the difference has the error
	reused := past.From(s.Origin()).Minus(convert.Executed(s))
	if reused.Err() != nil || reused.Empty() {
		return reused.Err()
	}
	return api.Errorf(api.MayLoseWrites, "MySQL cannot skip the GTIDs %s, which replicas have: "+
		"give this server a new UUID with `zeroctl repair uuid`", reused)
}
