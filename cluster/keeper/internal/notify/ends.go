package notify

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// knowsAfter is when a new leader has found again what its predecessor knew: lost proxies, and the results of readiness checks.
	knowsAfter = 30 * time.Second

	urgentEndsAfter   = 10 * time.Second
	warningEndsAfter  = time.Minute
	flappingEndsAfter = 10 * time.Minute
	// easesAfter is how long an incident must have been milder before its former level is news again.
	easesAfter = 5 * time.Minute
)

// calm says for how long an open incident has been gone, and for how long below its level.
type calm struct{ gone, milder time.Duration }

func countWhile(holds bool, sum time.Duration) time.Duration {
	if holds {
		return sum + lookEvery
	}
	return 0
}

func endsAfter(row fsm.Incident) time.Duration {
	switch {
	case row.Flaps:
		return flappingEndsAfter
	case row.Level == warning:
		return warningEndsAfter
	}
	return urgentEndsAfter
}

// tellEnds ends the incidents that are gone, and lowers the level of those that have eased. Those about the availability of
// an existing group are left to tellGroups.
func (t *tracker) tellEnds(ctx context.Context, v view) (failed error) {
	for _, stored := range t.stored() {
		if stored.Ended != 0 || isAvailability(stored) && v.groups[stored.Group] != nil {
			continue
		}
		row, found, c := *stored, t.troubles[stored.Key], t.calm[stored.ID]
		present := found.level > harmless
		c.gone = countWhile(!v.shows(row) && v.hears(row) && !v.awaitsWrites(row), c.gone)
		c.milder = countWhile(present && found.level < row.Level, c.milder)
		t.calm[row.ID] = c
		switch {
		case t.regroups(), t.watched < knowsAfter && row.Key != outageKey:
		case c.gone >= endsAfter(row):
			row.Ended = v.now.Add(-c.gone).UnixNano()
			failed = errors.Join(failed, t.record(ctx, row, v.ofEnd(row), row.Told))
			delete(t.troubles, row.Key)
		case c.milder >= easesAfter:
			failed = errors.Join(failed, t.ease(ctx, v, row, found))
		}
	}
	return failed
}

// shows reports whether a finding of an incident is still there, be it under announced work or in a group's incident.
func (v view) shows(row fsm.Incident) bool {
	return slices.ContainsFunc(v.findings, func(f api.Finding) bool {
		same := f.Incident == row.Key || f.Group == row.Group && f.Subject == row.Subject && slices.Contains(row.Kinds, f.Kind)
		return same && (f.Severity != api.SeverityNote || isAnnounced(f))
	})
}

// awaitsWrites reports whether an incident's end would be read as the end of an outage that still lasts.
func (v view) awaitsWrites(row fsm.Incident) bool {
	for name, c := range v.groups {
		concerned := name == row.Group || row.Group == "" && row.Level == writesStopped
		if concerned && c.grade >= unknown && v.state.Group(name).Site.Writes() {
			return true
		}
	}
	return false
}

// ease lowers an incident's level by one. That is its end for a pager, if only a warning is left.
func (t *tracker) ease(ctx context.Context, v view, row fsm.Incident, found trouble) error {
	row.Level--
	row.Kinds = found.withKinds(nil)
	var released []string
	for _, to := range v.targets {
		if i := slices.Index(row.Told, to.id()); i >= 0 && !to.takes(row.Level) {
			released = append(released, to.id())
			row.Told = slices.Delete(slices.Clone(row.Told), i, i+1)
		}
	}
	delete(t.calm, row.ID)
	return t.record(ctx, row, receiver.Message{Event: receiver.Over, Title: row.Title}, released)
}

// isAnnounced reports a finding that is a note only because of announced work.
func isAnnounced(f api.Finding) bool { return !f.Deadline.IsZero() }

func isRebuild(f api.Finding) bool { return f.Kind == string(finding.RebuildRunning) }

// hears reports whether the leader would see an incident's findings. Those come from the agent of its server, or else of the primary.
func (v view) hears(row fsm.Incident) bool {
	g := v.state.Group(row.Group)
	if g == nil || g.Removed {
		return true
	}
	server := g.Primary()
	if slices.Contains(g.Datasources, row.Subject) {
		server = row.Subject
	}
	beat, fresh := v.Env.Agents.Beat(server)
	return g.OpenSwitch == "" && (fresh && beat.MySQL.Status == 1 || v.state.Agent(server) == nil)
}
