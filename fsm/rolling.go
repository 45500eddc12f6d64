package fsm

import (
	"fmt"
	"time"
)

// RollingRestart restarts the servers of a host group that started before a time. The state keeps each group's newest.
type RollingRestart struct {
	Group   string
	ID      string
	Version uint64 // index of the entry that wrote the row

	By                string
	Reason            string
	Before            int64
	Limit             int64 // of each step, in nanoseconds
	AllowLast         bool
	AcceptDifferences bool
	CloseLockHolders  bool

	State          string // that of a task
	Code           uint16
	Error          string
	Started, Ended int64

	Left      []RollingServer // in their order
	Restarted []string
	Skipped   []RollingServer
	Step      string // for the first of Left
	Since     int64  // of the step
	Switch    string // that moves the primary
}

// RollingServer is a server of a RollingRestart.
type RollingServer struct {
	Address string
	Process int64  // the start time of the process that must end, by its host's clock
	Why     string // it was skipped
}

// RecordRestart begins a rolling restart if Restart has no ID. Otherwise it replaces the running one of the same Version.
type RecordRestart struct {
	Restart RollingRestart
}

func (*RecordRestart) commandType() Type { return typeRecordRestart }

func (c *RecordRestart) apply(t *txn) ([]byte, *Refusal) {
	row := c.Restart
	g := first[HostGroup](t.Txn, tableGroups, key(row.Group))
	old := first[RollingRestart](t.Txn, tableRestarts, key(row.Group))
	running := old != nil && old.State == TaskRunning
	switch begins := row.ID == ""; {
	case begins && (g == nil || g.Removed):
		return nil, refuse(CodeKeyMissing, "no host group %q", clip(row.Group))
	case begins && running:
		return nil, refuse(CodeTaskInProgress, "rolling restart %s of host group %s is running: `zeroctl work` shows it", old.ID, old.Group)
	case begins:
		row.ID = fmt.Sprint(time.Unix(0, t.header.Time).UTC().Format("20060102T150405Z"), "-", t.index)
		row.State, row.Started = TaskRunning, t.header.Time
	case !running || old.Version != row.Version:
		return nil, refuse(CodeConflict, "rolling restart %s has changed meanwhile", clip(row.ID))
	}
	row.By, row.Reason, row.Error = clip(row.By), clip(row.Reason), clip(row.Error)
	row.Version, row.Since = t.index, t.header.Time
	if row.State != TaskRunning {
		row.Ended = t.header.Time
	}
	t.put(tableRestarts, &row)
	return []byte(row.ID), nil
}

// event returns the event of a start or an end. The steps between have none.
func (c *RecordRestart) event(id string) Event {
	switch r := c.Restart; {
	case r.ID == "":
		return own("GroupRestart", EventStarted, r.Reason, "hostGroup=%s id=%s", r.Group, id)
	case r.State != TaskRunning:
		return own("GroupRestartEnd", r.State, r.Error, "hostGroup=%s id=%s", r.Group, id)
	}
	return Event{}
}

// RollingRestarts returns the newest rolling restart of each host group that had one.
func RollingRestarts(s *State) []*RollingRestart {
	return all[RollingRestart](s.txn(), tableRestarts, nil)
}
