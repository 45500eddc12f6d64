package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// States of a rewind. The states up to RewindDone are the normal path, in order.
const (
	RewindRestoring  = "restoring" // the group serves
	RewindStopping   = "stopping"
	RewindFencing    = "fencing"
	RewindArchiving  = "archiving"
	RewindSwapping   = "swapping"
	RewindCommitting = "committing" // from here on the commit has happened
	RewindRebuilding = "rebuilding"
	RewindReopening  = "reopening"
	RewindFinishing  = "finishing" // the group serves again
	RewindDone       = "done"
	RewindUndoing    = "undoing"
	RewindUndone     = "undone"
)

// rewindStates gives each open state the stamp's step (R8), and the states that may follow.
var rewindStates = map[string]struct {
	step uint8
	next []string
}{
	RewindRestoring:  {StepIdle, []string{RewindStopping, RewindUndone}},
	RewindStopping:   {StepStopping, []string{RewindFencing, RewindUndoing}},
	RewindFencing:    {StepFencing, []string{RewindArchiving, RewindUndoing}},
	RewindArchiving:  {StepCatchingUp, []string{RewindSwapping, RewindUndoing}},
	RewindSwapping:   {StepCatchingUp, []string{RewindCommitting, RewindUndoing}},
	RewindCommitting: {StepIdle, []string{RewindRebuilding}},
	RewindRebuilding: {StepIdle, []string{RewindReopening}},
	RewindReopening:  {StepIdle, []string{RewindFinishing}},
	RewindFinishing:  {StepIdle, []string{RewindDone}},
	RewindUndoing:    {StepRollingBack, []string{RewindUndone}},
}

// RewindTarget is the point that a rewind restores. The agent interprets it.
type RewindTarget struct {
	ToTime     string
	ToGTID     string
	BeforeGTID string
	Backup     string
	AsOf       string

	// Copy makes the rewind a standby's first copy of its source: by clone, backup or dump. Storage is that backup's.
	Copy    string `level:"22"`
	Storage string `level:"22"`
}

// IsCopy reports whether the data comes from a standby's source.
func (t RewindTarget) IsCopy() bool { return t.Copy != "" }

// Noun is what messages call the rewind.
func (t RewindTarget) Noun() string {
	if t.IsCopy() {
		return "copy"
	}
	return "rewind"
}

// event names the rewind's event for "Start" or "End".
func (t RewindTarget) event(moment string) string {
	if t.IsCopy() {
		return "Copy" + moment
	}
	return "Rewind" + moment
}

// RoleBarsRewind says why the group's role among sites does not allow a rewind to that target, or returns "" (R49).
func (g *HostGroup) RoleBarsRewind(target RewindTarget) string {
	switch {
	case target.IsCopy() && g.Site.Role != SiteStandby:
		return fmt.Sprintf("host group %s is no standby, so no copy replaces its data", g.Name)
	case !target.IsCopy() && !g.Site.Writes():
		return fmt.Sprintf("host group %s has the role %s, and takes its data from the main site: rewind it there, "+
			"or restore to a directory with `zeroctl backup restore`", g.Name, g.Site.Role)
	}
	return ""
}

// Rewind is the record of a host group's last rewind. The zero value means none.
type Rewind struct {
	ID         string
	Address    string // the server that is restored
	Target     RewindTarget
	KeyRef     string // a reference to the storage's key, never the key
	By         string
	State      string
	Started    int64
	Since      int64  // of the state
	Generation uint64 // taken when writes stop
	// Closed keeps writes closed from the commit until a replica acknowledges. A rewind that supersedes a closed one stays closed.
	Closed   bool
	Position string // of the restored data
	Past     string // the last position of the old history
	Served   string // the end of the last history that took writes, if that is the superseded rewind's old history
	OldData  string // where the agent keeps the old data
	Notes    string // from the agent, for the operator
	Abort    string // the operator's reason for an abort
	Error    string // why the rewind is undone, or ended early
}

// IsOpen reports whether the rewind is not over.
func (r Rewind) IsOpen() bool { return rewindStates[r.State].next != nil }

// Committed reports whether the commit point was passed.
func (r Rewind) Committed() bool {
	return slices.Contains([]string{RewindCommitting, RewindRebuilding, RewindReopening, RewindFinishing, RewindDone}, r.State)
}

// Undecided reports whether the rewind is open and has not committed.
func (r Rewind) Undecided() bool { return r.IsOpen() && !r.Committed() }

// Disturbs reports whether the primary's server may be down or have either history, so that its reports prove nothing.
func (r Rewind) Disturbs() bool {
	return r.State == RewindSwapping || r.State == RewindCommitting
}

// WayBack returns the position that brings the given-up writes back.
func (r Rewind) WayBack() string { return cmp.Or(r.Served, r.Past) }

// Holds reports whether the rewind keeps writes closed.
func (r Rewind) Holds() bool { return r.Closed || r.Undecided() && r.State != RewindRestoring }

// History says which servers have the data of a group's present history (R31). The zero value means that no rewind has committed.
type History struct {
	Rewound   uint64   // generation of the last committed rewind
	Abandoned []string // the servers that were not rebuilt since
}

// Abandons reports whether a server's data belongs to a history that a rewind gave up.
func (h History) Abandons(address string) bool { return slices.Contains(h.Abandoned, address) }

// Newest combines two accounts. The later rewind counts. After one rewind the list only shrinks.
func (h History) Newest(o History) History {
	switch {
	case o.Rewound > h.Rewound:
		return o
	case o.Rewound < h.Rewound:
		return h
	}
	return h.without(func(address string) bool { return !o.Abandons(address) })
}

func (h History) without(rebuilt func(address string) bool) History {
	if h.Abandoned = slices.DeleteFunc(slices.Clone(h.Abandoned), rebuilt); len(h.Abandoned) == 0 {
		h.Abandoned = nil
	}
	return h
}

// StartRewind records a rewind. It supersedes a rewind that has committed (R23). The result's data is the id.
type StartRewind struct {
	Group      string
	Generation uint64 // of the group when the leader decided
	Address    string
	Target     RewindTarget
	KeyRef     string
	By         string
}

func (*StartRewind) commandType() Type { return typeStartRewind }

func (c *StartRewind) apply(t *txn) ([]byte, *Refusal) {
	old, refusal := t.taskGroup(c.Group, TaskKey{c.Address, TaskClone, "rewind"})
	switch {
	case refusal != nil:
		return nil, refusal
	case old.IsFrozen():
		return nil, refuse(CodeGroupFrozen, "host group %s is frozen", c.Group)
	case old.RoleBarsRewind(c.Target) != "":
		return nil, refuse(CodeInvalidSwitch, "%s", old.RoleBarsRewind(c.Target))
	case old.Rewind.Undecided():
		return nil, errRewinding(old)
	case old.OpenSwitch != "" || old.Generation != c.Generation:
		return nil, refuse(CodeSwitchInProgress, "a switch of host group %s has begun: try again after the switch", c.Group)
	case c.Address != old.Primary() && !old.Alone():
		return nil, refuse(CodeInvalidSwitch, "%s is not the primary of host group %s, which has a replica to fail over to", c.Address, c.Group)
	}
	for _, task := range t.tasks(old) {
		if task.Running() && task.Key.Kind == TaskClone {
			return nil, refuse(CodeTaskInProgress, "a clone of %s is running: wait for it, or cancel it", task.Key.Address)
		}
	}
	g, now := *old, t.header.Time
	g.Rewind = Rewind{
		ID: fmt.Sprint(time.Unix(0, now).UTC().Format("20060102T150405Z"), "-", t.index), Address: c.Address, Target: c.Target, KeyRef: c.KeyRef,
		By: clip(c.By), State: RewindRestoring, Started: now, Since: now, Closed: old.Rewind.Closed,
	}
	if old.Rewind.Closed {
		g.Rewind.Served = old.Rewind.WayBack()
	}
	t.put(tableGroups, &g)
	return []byte(g.Rewind.ID), nil
}

// Alone reports whether a rewind has left the primary as the only server that may have the group's writes.
func (g *HostGroup) Alone() bool {
	return len(g.History.Abandoned) > 0 && (g.Rewind.Closed || len(g.Recorded) == 0)
}

func errRewinding(g *HostGroup) *Refusal {
	return refuse(CodeTaskInProgress, "%s %s of host group %s is %s: see `zeroctl backup rewind %s --status`",
		g.Rewind.Target.Noun(), g.Rewind.ID, g.Name, g.Rewind.State, g.Name)
}

// AdvanceRewind moves a rewind to its next state. It is compare-and-set on the id, the state and the header's term (R7).
// An empty result leaves the recorded one.
type AdvanceRewind struct {
	Group string
	ID    string
	From  string
	To    string

	Position string
	Past     string
	OldData  string
	Notes    string
	Error    string
}

func (*AdvanceRewind) commandType() Type { return typeAdvanceRewind }

func (c *AdvanceRewind) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case t.header.Term == 0:
		return nil, refuse(CodeBadRequest, "rewind %s: a transition names the term of the leader that decided it", c.ID)
	case old.Rewind.ID != c.ID || old.Rewind.State != c.From:
		return nil, refuse(CodeStaleGeneration, "rewind %s is %s, not %s", old.Rewind.ID, old.Rewind.State, c.From)
	case !slices.Contains(rewindStates[c.From].next, c.To):
		return nil, refuse(CodeInvalidSwitch, "rewind %s: no way from %s to %s", c.ID, c.From, c.To)
	case c.To == RewindStopping && old.OpenSwitch != "":
		return nil, refuse(CodeSwitchInProgress, "switch %s of host group %s is open", old.OpenSwitch, c.Group)
	case c.To == RewindCommitting && old.RoleBarsRewind(old.Rewind.Target) != "":
		return nil, refuse(CodeInvalidSwitch, "%s", old.RoleBarsRewind(old.Rewind.Target))
	case c.To == RewindCommitting && old.Rewind.Abort != "":
		return nil, refuse(CodeStaleGeneration, "rewind %s was aborted: %s", c.ID, old.Rewind.Abort)
	}
	g := *old
	r := &g.Rewind
	r.State, r.Since = c.To, t.header.Time
	r.Position, r.Past, r.OldData = cmp.Or(c.Position, r.Position), cmp.Or(c.Past, r.Past), cmp.Or(clip(c.OldData), r.OldData)
	r.Notes, r.Error = cmp.Or(clip(c.Notes), r.Notes), cmp.Or(clip(c.Error), r.Error)
	switch c.To {
	case RewindStopping:
		g.Generation++
		r.Generation = g.Generation
	case RewindCommitting:
		t.commitRewind(&g)
		t.forgetComparisons(&g)
	case RewindFinishing:
		r.Closed = false
	}
	if step := rewindStates[c.To].step; step != StepIdle && r.IsOpen() {
		g.Step = step
	} else if rewindStates[c.From].step != StepIdle { // in the other states the step may be a switch's
		g.Step = StepIdle
	}
	t.put(tableGroups, &g)
	return nil, nil
}

// commitRewind makes the restored server the primary, and the only server of the group's history.
func (t *txn) commitRewind(g *HostGroup) {
	primary := g.Rewind.Address
	others := slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.Datasources, g.ReplicaSet(), g.History.Abandoned))))
	g.History = History{Rewound: g.Generation, Abandoned: others}.without(func(a string) bool { return a == primary }) // R31
	g.Writable, g.Committed, g.Rewind.Closed = slices.Index(g.Datasources, primary), g.Generation, true
	g.Recorded, g.RecordVersion = nil, t.index
	g.giveBack(func(address string) bool { return address == primary })
	g.Stranger, g.Shortfall, g.Degraded = Stranger{}, Shortfall{}, Degraded{}
	g.begin(t.index, []Received{{Address: primary, Position: g.Rewind.Position}})
	t.noteGap(g)
	if g.MayDegrade() && len(g.Datasources) > 1 {
		t.degrade(g, "no replica is rebuilt yet", g.Rewind.Target.Noun()+" "+g.Rewind.ID)
	}
}

// endRewind ends an open rewind without its remaining steps. The leader then makes the agent drop an uncommitted restore.
func (t *txn) endRewind(g *HostGroup, why string) {
	r := &g.Rewind
	if !r.IsOpen() {
		return
	}
	state := RewindUndone
	if r.Committed() {
		state = RewindDone
	}
	r.State, r.Since, r.Error = state, t.header.Time, clip(why)
}

// AbortRewind asks for a rewind to be undone. After the commit point it only ends a rewind whose group serves again.
type AbortRewind struct {
	Group  string
	Reason string
}

func (*AbortRewind) commandType() Type { return typeAbortRewind }

func (c *AbortRewind) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case c.Reason == "":
		return nil, refuse(CodeBadRequest, "an abort needs a reason")
	case !old.Rewind.IsOpen():
		return nil, refuse(CodeInvalidSwitch, "host group %s has no open rewind", c.Group)
	case old.Rewind.Committed() && old.Rewind.Closed && old.Rewind.Target.IsCopy():
		return nil, refuse(CodeInvalidSwitch, "copy %s has already replaced the data, and ends once a replica is rebuilt", old.Rewind.ID)
	case old.Rewind.Committed() && old.Rewind.Closed:
		return nil, refuse(CodeInvalidSwitch, "rewind %s has passed its commit point: only another rewind, with --to-gtid %s, brings the old history back",
			old.Rewind.ID, old.Rewind.WayBack())
	}
	g := *old
	g.Rewind.Abort = clip(c.Reason)
	if g.Rewind.Committed() {
		t.endRewind(&g, "an operator ended it early: "+c.Reason)
	}
	t.put(tableGroups, &g)
	return nil, nil
}

// noteRebuilt returns a server to its group's history after a clone that the keepers ordered since the last rewind (R31).
// A clone that an agent reports on its own may be older than the rewind.
func (t *txn) noteRebuilt(old *HostGroup, task *Task) {
	if task.Key.Kind == TaskClone && task.Outcome.State == TaskDone && task.Ordered() && task.Committed >= old.History.Rewound &&
		old.History.Abandons(task.Key.Address) {
		g := *old
		g.History = g.History.without(func(address string) bool { return address == task.Key.Address })
		t.put(tableGroups, &g)
	}
}
