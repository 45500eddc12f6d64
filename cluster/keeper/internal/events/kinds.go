package events

import "github.com/zerokeeper/zero/fsm"

// kinds are the kinds that a list can ask for.
var kinds = []string{fsm.EventChange, fsm.EventFinding, fsm.EventCrash, fsm.EventRoutine, fsm.EventRefusal, fsm.EventSections}

// storedKind lets findings and crashes share the bound of routine events until something else has raised the feature level.
// A finding must not end the operator's chance of a downgrade.
func (l *Log) storedKind(kind string) string {
	if l.store.State().KeepsEvents(kind) {
		return kind
	}
	return fsm.EventRoutine
}

// kindOf undoes storedKind.
func kindOf(e *fsm.Event) string {
	switch e.Cause.Request {
	case findingRaised, findingCleared:
		return fsm.EventFinding
	case serverCrashed, serverKilled:
		return fsm.EventCrash
	}
	return e.Cause.Kind
}
