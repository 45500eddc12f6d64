package keeper

import "github.com/zerokeeper/zero/fsm"

// checkSupported refuses a failover from a running server that its agent leaves alone. That agent's lease ends, and the
// server stays writable. A supported server adds no check.
func (d *driver) checkSupported(s *fsm.Switch) []fsm.Check {
	if beat := d.presence.Agent(s.FromAddress); !beat.Fresh() || !beat.MySQL.Unsupported || beat.Dead {
		return nil
	}
	return []fsm.Check{{
		Rule: "the primary can be fenced", Input: s.FromAddress + " is an unsupported server",
		Detail: "its agent neither makes it read-only nor kills it: stop the server and its agent first",
	}}
}
