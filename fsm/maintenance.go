package fsm

import (
	"fmt"
	"slices"
	"time"
)

// maxHold bounds the duration of a maintenance.
const maxHold = 366 * 24 * time.Hour

// Hold blocks automatic switches of one host group (maintenance) or of all groups (the brake).
type Hold struct {
	On     bool
	By     string
	Reason string
	Since  int64
	Until  int64 // 0: no end
}

// Active reports whether the hold applies at now, by the leader's clock. A hold expires without a
// command.
func (h Hold) Active(now int64) bool { return h.On && (h.Until == 0 || now < h.Until) }

// String says who holds, since when, until when and why.
func (h Hold) String() string {
	end := "until it is taken off"
	if h.Until != 0 {
		end = "until " + utc(h.Until)
	}
	return fmt.Sprintf("by %s since %s, %s: %s", h.By, utc(h.Since), end, h.Reason)
}

func utc(nanos int64) string { return time.Unix(0, nanos).UTC().Format("2006-01-02 15:04:05 UTC") }

// Pending is an automatic failover that is not yet acknowledged.
type Pending struct {
	Switch string
	Since  int64 // end of the failover
}

// pendingUntil returns the end of the last automatic failover's block, or 0 if none is pending.
func (g *HostGroup) pendingUntil() int64 {
	if g.Pending.Switch == "" || g.Settings.AckAfter <= 0 {
		return 0
	}
	until := g.Pending.Since + g.Settings.AckAfter
	if g.ArmsItself() && g.Rearm.Whole {
		return min(until, g.LimitedUntil())
	}
	return until
}

// AckPending returns the unacknowledged failover that blocks automatic switches, and the end of
// that block. id is empty if there is none.
func (g *HostGroup) AckPending(now int64) (id string, until int64) {
	if until = g.pendingUntil(); until <= now {
		return "", 0
	}
	return g.Pending.Switch, until
}

// CooldownLeft is how long the group has to wait for its next switch.
func (g *HostGroup) CooldownLeft(now int64) time.Duration {
	rearmed := g.Rearm.Whole && g.Rearm.Switch == g.LastSwitch && g.LimitedUntil() <= now
	if g.LastEnd == 0 || rearmed {
		return 0
	}
	if g.LastEnd-now > g.Settings.Cooldown {
		return 0 // the leader's clock jumped back, which must not block failovers
	}
	return max(0, time.Duration(g.LastEnd+g.Settings.Cooldown-now))
}

// Ack is the acknowledgement of a switch.
type Ack struct {
	By     string
	Reason string
	Time   int64
}

// restrained checks the brake, maintenance and a pending acknowledgement. An operator's request
// passes, with warnings for the record.
func (t *txn) restrained(c *RequestSwitch, g *HostGroup, superseding bool) (warnings []string, refusal *Refusal) {
	now := t.header.Time
	brake := t.meta().Brake
	pending, until := g.AckPending(now)
	if c.ByOperator {
		if brake.Active(now) {
			warnings = append(warnings, "the brake is on, "+brake.String())
		}
		if g.Maintenance.Active(now) {
			warnings = append(warnings, "the host group is in maintenance, "+g.Maintenance.String())
		}
		return warnings, nil
	}
	switch {
	case brake.Active(now):
		return nil, refuse(CodeBraked, "the brake is on, %s; only an operator may switch (zeroctl brake off)", brake)
	case g.Maintenance.Active(now):
		return nil, refuse(CodeMaintenance, "host group %s is in maintenance, %s; only an operator may switch it (zeroctl group maintenance %s off)", g.Name, g.Maintenance, g.Name)
	case pending == "" || superseding || c.CleanStop: // R23: a superseding failover continues the same incident
	case g.ArmsItself() && g.LimitedUntil() > now:
		return nil, refuse(CodeAckPending, "host group %s has reached switch.failovers_per_hour (%d); the next automatic failover is allowed from %s on, or after `zeroctl switch ack %s`", g.Name, g.Settings.FailoversPerHour, utc(until), pending)
	case g.ArmsItself():
		return nil, refuse(CodeAckPending, "host group %s has not had all its servers back since failover %s; without them the next automatic failover is allowed from %s on (switch.auto_ack_after), or after `zeroctl switch ack %s`", g.Name, pending, utc(until), pending)
	default:
		return nil, refuse(CodeAckPending, "host group %s: nobody has acknowledged the failover %s yet; the next one by itself is allowed after `zeroctl switch ack %s`, or from %s on (switch.auto_ack_after)", g.Name, pending, pending, utc(until))
	}
	return nil, nil
}

// awaitAck marks a completed automatic failover as pending. After a clean stop, only a possible loss needs an operator.
func (t *txn) awaitAck(g *HostGroup, s *Switch) {
	if s.Kind == KindFailover && !s.ByOperator && s.State == StateDone && (!s.CleanStop || s.MayBeLost != "") {
		t.noteFailover(g, s)
		g.Pending = Pending{Switch: s.ID, Since: t.header.Time}
	}
}

// Brake is the brake of the whole cluster.
func (s *State) Brake() Hold { return s.meta().Brake }

// Preview returns the switch that c would open at now, or the refusal. It changes nothing.
func (s *State) Preview(c *RequestSwitch, now int64) (*Switch, *Refusal) {
	t := s.snapshot().begin(s.index+1, s.term)
	t.header = Header{Time: now}
	defer t.Abort()
	id, refusal := c.apply(t)
	if refusal != nil {
		return nil, refusal
	}
	return first[Switch](t.Txn, tableSwitches, key(string(id))), nil
}

// hold makes the hold that an operator asks for.
func hold(on bool, by, reason string, length, now int64) (Hold, *Refusal) {
	switch {
	case by == "":
		return Hold{}, refuse(CodeBadRequest, "it is recorded who does this: a name is needed")
	case on && reason == "":
		return Hold{}, refuse(CodeBadRequest, "a reason is needed: it is what others will read")
	case length < 0 || time.Duration(length) > maxHold:
		return Hold{}, refuse(CodeBadRequest, "for %s: want up to %s", time.Duration(length), maxHold)
	case !on && length != 0:
		return Hold{}, refuse(CodeBadRequest, "taking it off has no length")
	}
	h := Hold{On: on, By: clip(by), Reason: clip(reason), Since: now}
	if length > 0 {
		h.Until = now + length
	}
	return h, nil
}

// SetMaintenance puts a host group into maintenance, or takes it out.
type SetMaintenance struct {
	Group  string
	On     bool
	By     string
	Reason string
	For    int64 // 0: no end
}

func (*SetMaintenance) commandType() Type { return typeSetMaintenance }

func (c *SetMaintenance) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	h, refusal := hold(c.On, c.By, c.Reason, c.For, t.header.Time)
	if refusal != nil {
		return nil, refusal
	}
	g := *old
	g.Maintenance = h
	t.put(tableGroups, &g)
	return nil, nil
}

// SetBrake puts the brake on, or takes it off.
type SetBrake struct {
	On     bool
	By     string
	Reason string
}

func (*SetBrake) commandType() Type { return typeSetBrake }

func (c *SetBrake) apply(t *txn) ([]byte, *Refusal) {
	h, refusal := hold(c.On, c.By, c.Reason, 0, t.header.Time)
	if refusal != nil {
		return nil, refusal
	}
	m := t.meta()
	m.Brake = h
	t.put(tableMeta, &m)
	return nil, nil
}

// AckSwitch acknowledges an ended switch, which allows the next automatic failover.
type AckSwitch struct {
	ID     string
	By     string
	Reason string
}

func (*AckSwitch) commandType() Type { return typeAckSwitch }

func (c *AckSwitch) apply(t *txn) ([]byte, *Refusal) {
	old := first[Switch](t.Txn, tableSwitches, key(c.ID))
	switch {
	case old == nil:
		return nil, refuse(CodeKeyMissing, "no switch %q", c.ID)
	case c.By == "":
		return nil, refuse(CodeBadRequest, "it is recorded who acknowledges: a name is needed")
	case old.IsOpen():
		return nil, refuse(CodeSwitchInProgress, "switch %s is in %s: acknowledge it when it is over", c.ID, old.State)
	case old.Acked.By != "":
		return nil, refuse(CodeConflict, "switch %s was acknowledged already, by %s at %s", c.ID, old.Acked.By, utc(old.Acked.Time))
	}
	s := *old
	s.Acked = Ack{By: clip(c.By), Reason: clip(c.Reason), Time: t.header.Time}
	t.put(tableSwitches, &s)
	if g := first[HostGroup](t.Txn, tableGroups, key(s.Group)); g != nil && g.Pending.Switch == s.ID {
		g := *g
		g.Pending = Pending{}
		t.put(tableGroups, &g)
	}
	return nil, nil
}

// Bounds of the stored hook results.
const (
	maxHookResults = 128 // of one switch
	maxHookNote    = 300 // bytes
)

// HookResult is the result of one hook at one event of a switch.
type HookResult struct {
	Hook   string
	Event  string // "switch/before", "promoting/after", …
	OK     bool
	Note   string // the hook's output or error
	Keeper string // the keeper that ran the hook
	Time   int64  // of the record
	Took   int64
	Tries  int
}

// RecordHook records a hook's run, so that a later leader does not repeat it. Closed means that all
// hooks of the switch have run.
type RecordHook struct {
	ID         string
	Generation uint64
	Result     HookResult // none when Hook is empty
	Closed     bool
}

func (*RecordHook) commandType() Type { return typeRecordHook }

func (c *RecordHook) apply(t *txn) ([]byte, *Refusal) {
	old := first[Switch](t.Txn, tableSwitches, key(c.ID))
	switch {
	case old == nil:
		return nil, refuse(CodeKeyMissing, "no switch %q", c.ID)
	case old.Generation != c.Generation:
		return nil, refuse(CodeStaleGeneration, "switch %s has generation %d, not %d", c.ID, old.Generation, c.Generation)
	case c.Closed && old.IsOpen():
		return nil, refuse(CodeSwitchInProgress, "switch %s is in %s: there will be more for its hooks", c.ID, old.State)
	}
	s := *old
	if c.Closed {
		s.HooksOpen = false
	}
	if r := c.Result; r.Hook != "" {
		if len(r.Note) > maxHookNote {
			r.Note = r.Note[:maxHookNote]
		}
		r.Hook, r.Event, r.Keeper, r.Time = clip(r.Hook), clip(r.Event), clip(r.Keeper), t.header.Time
		s.Hooks = slices.Clone(old.Hooks)
		if i := slices.IndexFunc(s.Hooks, func(h HookResult) bool { return h.Hook == r.Hook && h.Event == r.Event }); i >= 0 {
			s.Hooks[i] = r // a hook may run twice; the newest result counts
		} else if len(s.Hooks) >= maxHookResults {
			return nil, refuse(CodeTooLarge, "switch %s has the results of %d hooks: no more are kept", c.ID, maxHookResults)
		} else {
			s.Hooks = append(s.Hooks, r)
		}
	}
	t.put(tableSwitches, &s)
	return nil, nil
}
