package suspend

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// suspendWait bounds the wait for the end of a switch, and for the keepers to drop the server from the record.
	suspendWait = time.Minute
	suspendPoll = 50 * time.Millisecond
)

// Suspender suspends and resumes the agent's care for its server. The marks that it sets are part of health.Status, so that
// a heartbeat reads them in the same instant as the server's state.
type Suspender struct {
	Database interface {
		Address() string
		ManagesSemiSync() bool
	}
	RoleLock    *rolelock.Lock
	Memory      *rolestate.Store
	Remember    func(rolestate.Memory) error // writes the memory; needs the role lock
	Server      *health.Server
	Alarms      *health.Alarms
	Contact     *keepers.Contact
	Locator     keepers.Locator
	Backups     *backuplock.Holders
	Follower    *replication.Follower
	Dir         string // the agent's data directory
	Log         hclog.Logger
	RoleTimeout time.Duration // bounds Rejoin

	MayStart func(context.Context) error // refuses a restart with unsafe option files; nil: they are not checked
}

// suspendWith repeats try for up to suspendWait. It gives up at once on TaskRefused, which no wait can cure.
func (s *Suspender) suspendWith(ctx context.Context, try func() error) (resume func(), err error) {
	for until := time.Now().Add(suspendWait); ; {
		if err = try(); err == nil {
			return sync.OnceFunc(s.resume), nil
		}
		if errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) {
			return nil, err
		}
		if !wait.Sleep(ctx, suspendPoll) {
			return nil, fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

func (s *Suspender) resume() {
	s.Server.SetSuspended(false)
	s.Server.Recheck()
}

// unrecorded fails while a failover would need this server's answer (R19).
func (s *Suspender) unrecorded() error {
	switch p := s.Locator.Place(); {
	case p.Group == "":
	case p.Switching():
		return p.ErrSwitch()
	case p.Grant.Acknowledge || s.Memory.Get().Acks || s.Database.ManagesSemiSync() && slices.Contains(p.Grant.ReplicaSet, s.Database.Address()):
		return api.Errorf(api.NotReady, "%s is still a semi-sync replica of %s, and a failover would wait for it: "+
			"check the keepers, and kill the server if it hangs", s.Database.Address(), p.Group)
	}
	return nil
}
