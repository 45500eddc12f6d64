package agent

import (
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
)

// memberLag is the lag up to which a semi-sync replica has caught up. A server counts its lag in whole seconds, so a busy
// replica shows 1 s without being behind.
const memberLag = 2 * time.Second

// IsMember returns nil while the server does its part in its host group, so that another server may be stopped. Otherwise
// it returns the reason. It does no I/O.
//
// The primary must be writable, or lead a standby. A semi-sync replica must be a recorded member that acknowledges and has caught up. A replica
// that stays outside the record must replicate.
func IsMember(a *Agent) error {
	now, p := a.server.Status(), a.locator.Place()
	switch err := answers(now, a.probeAge()); {
	case err != nil:
		return err
	case now.Unfit != "":
		return errors.New(now.Unfit)
	case a.contact.Stopping() != "":
		return errors.New("the server is being stopped")
	case p.Switching():
		return p.ErrSwitch()
	case !p.Fresh:
		return errors.New("no keeper says what this server's role is")
	case p.Primary == a.db.Address() && now.State.Following:
		return a.lease.Holds()
	case p.Primary == a.db.Address():
		return a.ServesWrites()
	case p.Grant.Apart != "":
		return servesReads(now, p.Primary, -1, a.probeAge())
	}
	if err := servesReads(now, p.Primary, memberLag, a.probeAge()); err != nil {
		return err
	}
	return acknowledges(now, p)
}

func acknowledges(now health.Status, p keepers.Place) error {
	switch m := p.Grant.Membership; {
	case m == nil:
		return errors.New("the keepers are too old to say whether this replica has caught up")
	case m.Started != now.State.Started:
		return errors.New("the keepers have not judged this server since its start")
	case m.Lacks != "":
		return errors.New(m.Lacks)
	case !now.State.SemiSync.ReplicaActive:
		return errors.New("the server does not acknowledge")
	}
	return nil
}
