package failsafe

import (
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
)

// The steps of a switch reach agents and proxies at different times, so keepers that die leave them at different steps.
// Once the new primary has opened, that difference is harmless: a committed switch is never rolled back, and the next switch
// has a higher generation (R18g).

// lastStep returns the stamp with which a generation ends.
func lastStep(s api.Stamp) api.Stamp {
	s.Step = api.StepIdle
	return s
}

// hasOpened reports whether the switch of the memory's generation made this server the primary, and the server has been writable
// since. The answer stays true when missing promises make the server read-only for a while.
func (f *Failsafe) hasOpened(m rolestate.Memory) bool {
	if m.Role != rolestate.RolePrimary || m.Committed != m.Stamp.Generation {
		return false
	}
	if m.Stamp.Step != api.StepPromoting {
		return m.Stamp.Step == api.StepIdle
	}
	s := f.cfg.Server.State()
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.Reachable && s.Leads() {
		f.opened = m.Stamp
	}
	return f.opened == m.Stamp
}

// switchIsOver reports whether a request comes from the new primary of the newest generation that a replica knows, and that primary
// has opened. Either the request says so, or the replica has heard the last step, which follows the promotion.
func switchIsOver(body api.PromiseFailsafeRequest, newest api.Stamp) bool {
	return lastStep(body.Stamp) == lastStep(newest) && (body.Opened || body.Stamp.Step == api.StepPromoting && newest.Step == api.StepIdle)
}
