package agent

import (
	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/transport/api"
)

// Switching reports whether the server's host group has an open switch.
func (a *Agent) Switching() bool { return a.locator.Place().Switching() }

// Group names the server's host group, also while no keeper is reachable. primary is true only after a recent grant.
// Group fails for a server outside every group, during a clone, for an empty server, and for a server of an abandoned history.
// It also fails while the datasource has another agent.
func (a *Agent) Group() (name string, primary bool, err error) {
	p := a.locator.Place()
	switch refusal := a.contact.Last().Refusal(); {
	case refusal != nil:
		return "", false, refusal
	case p.Group == "":
		return "", false, api.Errorf(api.TaskRefused, "no keeper names a host group for %s", a.db.Address())
	case a.server.Status().Clone.Runs():
		return "", false, api.Errorf(api.TaskRefused, "%s: %s", a.db.Address(), a.server.Status().Clone.Why())
	case a.server.Status().Empty: // R42
		return "", false, errEmpty(api.TaskRefused, a.db.Address())
	case a.Abandoned(): // R31
		return "", false, convert.Abandoned(api.TaskRefused, a.db.Address())
	}
	s := a.server.State()
	held := s.Reachable && !a.memory.Get().Admits(s) // R29: its history may not be the group's
	return p.Group, p.Primary == a.db.Address() && p.Fresh && !p.Switching() && !held, nil
}

// Abandoned reports whether the server's data belongs to a history that a rewind gave up (R31).
func (a *Agent) Abandoned() bool { return a.memory.Get().IsAbandoned() }
