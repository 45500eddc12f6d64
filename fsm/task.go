package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Kinds and states of a task.
const (
	TaskClone  = "clone"
	TaskBackup = "backup"
	TaskBinlog = "binlog"

	TaskRunning   = "running"
	TaskDone      = "done"
	TaskFailed    = "failed"
	TaskCancelled = "cancelled"
	TaskLost      = "lost"
)

// keptTasks bounds the history of one datasource and kind. Reported and unreported tasks count separately.
// Refused orders therefore never evict an outcome that the agent still repeats, which would return as new.
const keptTasks = 8

// byAgent is the author of a task that the keepers did not order.
const byAgent = "agent"

// TaskKey names a task.
type TaskKey struct {
	Address string // a clone's recipient, or the datasource that is backed up
	Kind    string
	ID      string
}

func (k TaskKey) bytes() []byte { return key(k.Address, k.Kind, k.ID) }

// Valid reports whether a task may have this key.
func (k TaskKey) Valid() bool {
	return validName(k.Address, k.ID) && slices.Contains([]string{TaskClone, TaskBackup, TaskBinlog}, k.Kind)
}

// Outcome is the state of a task, and what the task has produced.
type Outcome struct {
	State    string
	Phase    string
	Bytes    int64
	Position string
	Location string
	Error    string
}

// Valid reports whether the state is known.
func (o Outcome) Valid() bool {
	return slices.Contains([]string{TaskRunning, TaskDone, TaskFailed, TaskCancelled, TaskLost}, o.State)
}

// Task records a clone or a backup. Progress is not stored.
type Task struct {
	Key       TaskKey
	Group     string
	Donor     string
	By        string
	Auto      bool   // started by auto_clone
	Committed uint64 // the group's last commit when the task started
	Number    uint64 // order among the group's tasks; a restore restarts log indexes
	Started   int64
	Ended     int64
	Reported  bool // the agent has reported the task
	Outcome   Outcome
	Closes    bool `level:"15"` // the primary takes no writes while the clone runs
}

// Running reports whether the task has no outcome yet.
func (t *Task) Running() bool { return t.Outcome.State == TaskRunning }

// Ordered reports whether the keepers recorded the task before it began.
func (t *Task) Ordered() bool { return t.By != byAgent }

// Task is one task, nil when unknown.
func (s *State) Task(k TaskKey) *Task { return first[Task](s.txn(), tableTasks, k.bytes()) }

// Tasks are the tasks of a host group's datasources, newest first.
func (s *State) Tasks(g *HostGroup) []*Task { return (&txn{Txn: s.txn()}).tasks(g) }

func (t *txn) tasks(g *HostGroup) []*Task {
	var list []*Task
	for _, address := range g.Datasources {
		list = append(list, all[Task](t.Txn, tableTasks, key(address))...)
	}
	slices.SortStableFunc(list, func(a, b *Task) int { return cmp.Compare(b.Number, a.Number) })
	return list
}

// taskGroup returns the host group of a task, which must contain the task's datasource.
func (t *txn) taskGroup(name string, k TaskKey) (*HostGroup, *Refusal) {
	if !k.Valid() {
		return nil, refuse(CodeBadRequest, "a task needs a known kind, and a datasource and an id of 1 to %d bytes each", maxName)
	}
	g := first[HostGroup](t.Txn, tableGroups, key(name))
	if g == nil || g.Removed || !slices.Contains(g.Datasources, k.Address) {
		return nil, refuse(CodeKeyMissing, "host group %q has no datasource %s", name, k.Address)
	}
	return g, nil
}

// newTask returns a row for a task that starts now.
func (t *txn) newTask(g *HostGroup, k TaskKey, by string) *Task {
	row := &Task{Key: k, Group: g.Name, By: clip(by), Committed: g.Committed, Started: t.header.Time, Outcome: Outcome{State: TaskRunning}}
	if others := t.tasks(g); len(others) > 0 {
		row.Number = others[0].Number + 1
	}
	return row
}

// putTask writes a row. It drops the oldest tasks, and the tasks of datasources that have left their group.
func (t *txn) putTask(g *HostGroup, row *Task) {
	t.put(tableTasks, row)
	for _, o := range all[Task](t.Txn, tableTasks, nil) {
		if _, gone := t.taskGroup(o.Group, o.Key); gone != nil {
			t.drop(tableTasks, o)
		}
	}
	alike := slices.DeleteFunc(t.tasks(g), func(o *Task) bool {
		return o.Key.Address != row.Key.Address || o.Key.Kind != row.Key.Kind || o.Reported != row.Reported
	})
	for _, o := range alike[min(keptTasks, len(alike)):] {
		t.drop(tableTasks, o)
	}
}

// StartTask records a task before the leader orders it. The result's data is the task's id.
type StartTask struct {
	Group      string
	Generation uint64 // of the group when the leader decided
	Address    string
	Kind       string
	Donor      string
	By         string
	Auto       bool
	Closes     bool `level:"15"`
}

func (*StartTask) commandType() Type { return typeStartTask }

func (c *StartTask) apply(t *txn) ([]byte, *Refusal) {
	k := TaskKey{c.Address, c.Kind, fmt.Sprint(time.Unix(0, t.header.Time).UTC().Format("20060102T150405Z"), "-", t.index)}
	g, refusal := t.taskGroup(c.Group, k)
	switch {
	case refusal != nil:
		return nil, refusal
	case g.IsFrozen():
		return nil, refuse(CodeGroupFrozen, "host group %s is frozen", g.Name)
	case g.OpenSwitch != "" || g.Generation != c.Generation:
		return nil, refuse(CodeSwitchInProgress, "a switch of host group %s has begun: try again after the switch", g.Name)
	case g.Rewind.Undecided() && (c.Kind == TaskClone || g.Rewind.Holds()):
		return nil, errRewinding(g)
	}
	for _, o := range t.tasks(g) {
		if o.Running() && o.Key.Kind == c.Kind {
			return nil, refuse(CodeTaskInProgress, "a %s of %s is running, and host group %s runs one at a time", c.Kind, o.Key.Address, g.Name)
		}
	}
	row := t.newTask(g, k, c.By)
	row.Donor, row.Auto, row.Closes = clip(c.Donor), c.Auto, c.Closes
	t.putTask(g, row)
	return []byte(k.ID), nil
}

// RecordTask records a task's state. An agent's report always counts, and may add a task that the agent started.
// The leader's own verdict only ends a running task.
type RecordTask struct {
	Group    string
	Key      TaskKey
	Donor    string
	Reported bool // the agent says so
	Outcome  Outcome
}

func (*RecordTask) commandType() Type { return typeRecordTask }

func (c *RecordTask) apply(t *txn) ([]byte, *Refusal) {
	g, refusal := t.taskGroup(c.Group, c.Key)
	if refusal != nil {
		return nil, refusal
	}
	o, old := c.Outcome, first[Task](t.Txn, tableTasks, c.Key.bytes())
	row := t.newTask(g, c.Key, byAgent)
	switch {
	case !o.Valid():
		return nil, refuse(CodeBadRequest, "a task has no state %q", clip(o.State))
	case !c.Reported && (old == nil || !old.Running()):
		return nil, nil
	case old != nil && (old.Running() || old.Outcome.State == TaskLost): // otherwise the agent has run the id again
		*row = *old
	}
	row.Donor, row.Reported, row.Ended = cmp.Or(row.Donor, clip(c.Donor)), row.Reported || c.Reported, 0
	row.Outcome = Outcome{o.State, clip(o.Phase), o.Bytes, clip(o.Position), clip(o.Location), clip(o.Error)}
	if !row.Running() {
		row.Ended = t.header.Time
	}
	t.putTask(g, row)
	t.noteRebuilt(g, row)
	watched := old != nil && (old.Running() || old.Outcome.State == TaskLost) // another clone may be older than a difference
	if watched && c.Key.Kind == TaskClone && o.State == TaskDone {
		t.replaceData(g, c.Key.Address, row.Donor)
	}
	return nil, nil
}

// WithdrawTask deletes a task whose order the agent refused. A task that the agent has reported stays.
type WithdrawTask struct {
	Key TaskKey
}

func (*WithdrawTask) commandType() Type { return typeWithdrawTask }

func (c *WithdrawTask) apply(t *txn) ([]byte, *Refusal) {
	if row := first[Task](t.Txn, tableTasks, c.Key.bytes()); row != nil && !row.Reported {
		t.drop(tableTasks, row)
	}
	return nil, nil
}
