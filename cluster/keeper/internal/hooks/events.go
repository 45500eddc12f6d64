package hooks

import (
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

const beforeSwitch = hook.Switch + "/" + hook.Before

// event is one event of a switch.
type event struct {
	subject string // hook.Switch or a step
	phase   string
	time    int64
}

func (e event) name() string { return e.subject + "/" + e.phase }

// eventsOf lists a switch's events so far, in order. They derive from the record alone, so every leader finds the same list.
func eventsOf(s *fsm.Switch) []event {
	var list []event
	add := func(subject, phase string, at int64) { list = append(list, event{subject, phase, at}) }
	for i, step := range s.Steps {
		if i > 0 && s.Steps[i-1].State != fsm.StateRequested {
			add(s.Steps[i-1].State, ended(s.Steps[i-1].State, step.State), step.Time)
		}
		switch step.State {
		case fsm.StateRequested:
			add(hook.Switch, hook.Before, step.Time)
		case fsm.StateDone:
			add(hook.Switch, hook.After, step.Time)
		case fsm.StateRolledBack, fsm.StateSuperseded:
			add(hook.Switch, hook.Failure, step.Time)
		default:
			add(step.State, hook.Before, step.Time)
		}
	}
	return list
}

// ended derives a step's final phase from the next state.
func ended(state, next string) string {
	switch next {
	case fsm.StateRollingBack, fsm.StateSuperseded:
		return hook.Failure
	case fsm.StateRolledBack:
		if state != fsm.StateRollingBack {
			return hook.Failure
		}
	}
	return hook.After
}

// payload builds a hook's payload.
func (h *Delivery) payload(s *fsm.Switch, what event) hook.Event {
	e := hook.Event{
		ID: fmt.Sprintf("%s/%d/%s", s.ID, s.Generation, what.name()), Event: what.name(), Switch: s.ID, Generation: s.Generation, Step: what.subject,
		Group: s.Group, Cluster: s.Cluster, Kind: s.Kind, From: s.FromAddress, To: s.ToAddress, FromIndex: s.From, ToIndex: s.To,
		Reason: s.Reason, RequestedBy: s.RequestedBy, Time: display.Time(what.time), Keeper: h.env.Name(),
	}
	if what.phase == hook.Failure {
		e.Error = s.Error
	}
	return e
}
