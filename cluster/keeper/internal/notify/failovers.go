package notify

import (
	"cmp"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

// failover is one whose new primary has opened, or is left to a further failover, which may be rolled back. One that was rolled back has changed nothing, and is no news.
type failover struct {
	*fsm.Switch
	ended int64
}

// failovers lists the recent ones, the oldest first.
func (v view) failovers() (list []failover) {
	opens := func(step fsm.Step) bool {
		return step.State == fsm.StateRepointing || step.State == fsm.StateDone || step.State == fsm.StateSuperseded
	}
	for _, s := range v.state.Switches() {
		i := slices.IndexFunc(s.Steps, opens)
		if s.Kind == fsm.KindFailover && i >= 0 && v.now.Sub(display.Time(s.Steps[i].Time)) <= newsFor {
			list = append(list, failover{s, s.Steps[i].Time})
		}
	}
	slices.SortFunc(list, func(a, b failover) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

// untold finds the group's next failover that the thread lacks.
func (u update) untold(recent []failover) (_ failover, found bool) {
	for _, f := range recent {
		if f.Group == u.group.Name && f.Number > u.thread.told && len(u.witnesses(f.Group, urgent, f.ended)) > 0 {
			return f, true
		}
	}
	return failover{}, false
}

// failoversSince lists the group's failovers that have taken a step since a time, whatever their outcome.
func (u update) failoversSince(since int64) []*fsm.Switch {
	return slices.DeleteFunc(u.state.Switches(), func(s *fsm.Switch) bool {
		return s.Group != u.group.Name || s.Kind != fsm.KindFailover || s.Steps[len(s.Steps)-1].Time < since
	})
}
