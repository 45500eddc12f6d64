package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// A primary's server may start with less than it had: from an older image, from a backup, or without the end of its binary
// log. Each server process therefore needs the keepers' admission before it opens for writes (R29).

// restarter is a database that knows its position at its start, and can skip GTIDs.
type restarter interface {
	PositionAtStart(ctx context.Context) (mysql.GTIDPos, error)
	SkipSequence(ctx context.Context, past mysql.GTIDPos) error
	Crashed(ctx context.Context) (bool, error)
}

// restart is what the agent knows about its server's processes. Agent.mu guards it.
type restart struct {
	before  string // the last position of an admitted process
	started int64  // the process that atStart describes
	atStart mysql.GTIDPos
	rewound bool // that process has older data files than its binary log
	ahead   bool // its data files may have more than its binary log

	promised int64 // the process that all replicas accepted in a failsafe round
}

// lookAtStart notes an admitted process's position, or reads the position with which another process started.
func (a *Agent) lookAtStart(ctx context.Context, s mysql.State) {
	a.mu.Lock()
	admitted, known := a.memory.Get().Admits(s), a.restart.started == s.Started
	if admitted {
		a.restart.before = s.GTIDBinlogPos
	}
	a.mu.Unlock()
	a.keepRedo(s, admitted)
	db, able := a.db.(restarter)
	if admitted || known || !able {
		return
	}
	atStart, err := db.PositionAtStart(ctx)
	if err != nil {
		a.log.Warn("privileged writes since the server's start cannot be told from older ones", "datasource", a.db.Address(), "error", err)
		logged, err1 := mysql.ParseGTIDPos(s.GTIDBinlogPos)
		applied, err2 := mysql.ParseGTIDPos(s.GTIDSlavePos)
		if atStart = logged.Merge(applied); err1 != nil || err2 != nil {
			return
		}
	}
	rewound := a.dataBehindLog(ctx, db, s)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.restart.started, a.restart.atStart, a.restart.rewound, a.restart.ahead = s.Started, atStart, rewound, a.redo.MayBeAhead(s)
	a.contact.Hurry()
}

// restartNow builds a heartbeat's request for an admission, or returns nil. The caller holds mu.
func (a *Agent) restartNow() *api.Restart {
	s, r := a.server.State(), a.restart
	if !s.Reachable || a.memory.Get().Admits(s) {
		return nil
	}
	report := &api.Restart{AtStart: r.atStart.String(), Before: r.before, SyncBinlog: s.SyncBinlog == 1, Unread: r.started != s.Started}
	if fork, forked := a.forkOf(s); forked {
		report.AtStart, report.Unread, report.Rewound = fork.String(), false, r.rewound && r.started == s.Started
	}
	return report
}

// noteAdmission updates the memory of a primary's agent from a grant. A privileged write on a primary that is behind takes
// a GTID that replicas know as another transaction. The memory keeps the fork, because a further restart would hide it.
func (a *Agent) noteAdmission(m memory.Memory, grant api.Grant) memory.Memory {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.server.State()
	_, forked := fork(m, s)
	switch mine := grant.Primary.Address == m.Address; {
	case !s.Reachable:
	case mine && grant.Open && m.Admits(s):
		m.Admitted, m.Forked, m.Fork = s.Started, false, ""
	case mine && behind(grant) && !forked && a.restart.started == s.Started:
		m.Forked, m.Fork = true, a.restart.atStart.String()
		if _, forked = fork(m, s); !forked {
			m.Forked, m.Fork = false, ""
		}
	case !forked || s.Replication != nil && !mine:
		m.Forked, m.Fork = false, "" // the server was restored again, or rebuilt
	}
	return m
}

func behind(grant api.Grant) bool { return grant.Admission != nil && grant.Admission.Behind }

// admit returns nil if the server's process may open for writes (R29). The caller holds the turn.
func (a *Agent) admit(ctx context.Context, s mysql.State) error {
	m := a.memory.Get()
	if m.Admits(s) {
		return nil
	}
	a.mu.Lock()
	grants, promised := a.contact.Grants(), a.restart.promised
	a.mu.Unlock()
	switch {
	case len(grants) > 0 && behind(grants[0]):
		return api.Errorf(api.MayLoseWrites, "%s was restarted, and lacks what its replicas have received", a.db.Address())
	case promised == s.Started:
	case len(grants) == 0 || grants[0].Admission != nil && grants[0].Admission.Started != s.Started:
		a.contact.Hurry()
		return api.Errorf(api.NotReady, "%s was restarted, and the keepers have not compared it with its replicas yet", a.db.Address())
	case grants[0].Admission != nil && grants[0].Admission.Skip:
		if err := a.skipSequence(ctx, grants[0].Admission.Past); err != nil {
			a.alarms.SetAlarm("this server should be writable and is not: " + err.Error())
			return convert.Error(err)
		}
	}
	a.alarms.SetWarning(warnRewound, "") // a single server opens with what it has
	m.Admitted, m.Forked, m.Fork = s.Started, false, ""
	return a.remember(m)
}

// receivedNoMore refuses a restarted primary that lacks what this replica has received. Failsafe asks in the keepers' place.
func (a *Agent) receivedNoMore(ctx context.Context, primary *api.Restart) error {
	has, err := mysql.ParseGTIDPos(primary.AtStart)
	if err != nil || primary.Unread || primary.Rewound {
		return api.Errorf(api.NoPromise, "the primary was restarted, and its position is not known")
	}
	if _, err := a.server.Probe(ctx); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !has.Covers(a.memory.HighWater()) {
		return api.Errorf(api.NoPromise, "the primary was restarted at %q, and %s has received %s", primary.AtStart, a.db.Address(), a.memory.HighWater())
	}
	return nil
}

func (a *Agent) skipSequence(ctx context.Context, position string) error {
	db, able := a.db.(restarter)
	if !able {
		return fmt.Errorf("skip GTIDs: %w", errors.ErrUnsupported)
	}
	past, err := mysql.ParseGTIDPos(position)
	if err != nil {
		return err
	}
	a.log.Warn("skipping GTIDs, because a replica may have other transactions under the next ones", "datasource", a.db.Address(), "past", position)
	return db.SkipSequence(ctx, past)
}
