package suspend

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// permitWait bounds a donor's wait for the keepers' answer. It is below the recipient's patience.
	permitWait = 30 * time.Second
	permitPoll = 250 * time.Millisecond
)

// MayReplace gets the permit to begin a clone into this server, and returns the donor.
func (s *Suspender) MayReplace(ctx context.Context, id, donor string, external bool) (api.Peer, error) {
	return s.permit(ctx, api.ClonePermitRequest{ID: id, Donor: donor, External: external})
}

// permit combines the keepers' decision (R27) with the agent's own knowledge, which may be newer.
func (s *Suspender) permit(ctx context.Context, req api.ClonePermitRequest) (api.Peer, error) {
	if s.Memory.Get().HostGroup == "" && errors.Is(s.Server.Status().Trouble, mysql.ErrUnsupported) {
		return api.Peer{}, nil // zero gives such a server no role
	}
	if s.Memory.Get().HostGroup == "" && s.Server.State().Flavor == mysql.MySQL && s.Contact.Last().Answered.IsZero() {
		return api.Peer{}, nil // an agent without keepers serves MySQL's clones too
	}
	if s.Server.Status().Clone.Restarting {
		return api.Peer{}, api.Errorf(api.TaskInProgress, "%s: %s", s.Database.Address(), health.UnderRestart)
	}
	var answer api.ClonePermitAnswer
	if err := s.Contact.Ask(ctx, api.ClonePermit, req, &answer); err != nil {
		return api.Peer{}, err
	}
	switch p := s.Locator.Place(); {
	case p.Group == "":
	case p.Primary == s.Database.Address():
		return api.Peer{}, p.ErrPrimary()
	case p.Stamp.Compare(answer.Stamp) > 0:
		return api.Peer{}, p.ErrSwitch()
	}
	return answer.Donor, nil
}

// MayDelete gets the permit to delete the data, which has the GTIDs executed, before there is a copy. It waits up to
// permitWait for other servers to apply them.
func (s *Suspender) MayDelete(ctx context.Context, id, executed string) error {
	return untilDecided(ctx, func() error {
		_, err := s.permit(ctx, api.ClonePermitRequest{ID: id, Swap: true, Deletes: true, Position: executed})
		return err
	})
}

// MayDonate asks the keepers whether they have permitted the clone id from this server to the datasource recipient.
// It waits up to permitWait for a leader.
func (s *Suspender) MayDonate(ctx context.Context, id, recipient string) error {
	return untilDecided(ctx, func() error {
		return s.Contact.Ask(ctx, api.DonorPermit, api.DonorPermitRequest{ID: id, Recipient: recipient}, nil)
	})
}

// untilDecided repeats a request for a permit until the keepers give or refuse it, for up to permitWait.
func untilDecided(ctx context.Context, ask func() error) error {
	for until := time.Now().Add(permitWait); ; {
		err := ask()
		if err == nil || errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) || !wait.Sleep(ctx, permitPoll) {
			return err
		}
	}
}

// SetCloning marks the server as the recipient of a clone. A recipient is no candidate and no donor.
func (s *Suspender) SetCloning(on bool) {
	s.Server.SetCloning(on)
	if on {
		s.Backups.Cancel(errors.New(health.UnderClone))
	}
	s.Contact.Hurry()
}

// Suspend repeats TrySuspend while a switch is open or the server is still a recorded replica.
func (s *Suspender) Suspend(ctx context.Context, id string, check bool) (resume func(), err error) {
	return s.suspendWith(ctx, func() error { return s.TrySuspend(ctx, id, check) })
}

// TrySuspend suspends the agent for the clone id. With check, it fails unless the server may stop now.
func (s *Suspender) TrySuspend(ctx context.Context, id string, check bool) error {
	if check {
		if err := s.killHung(ctx, id); err != nil {
			return err
		}
		if err := s.unrecorded(); err != nil { // before the role lock, which the reconcile loop needs to turn acknowledgements off
			return err
		}
	}
	taken, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if check {
		if err := cmp.Or(s.mayStop(taken, id), s.unrecorded()); err != nil {
			return err
		}
	}
	s.Server.SetSuspended(true)
	return nil
}

// mayStop gets the keepers' permit to stop the server. ctx holds the role lock.
func (s *Suspender) mayStop(ctx context.Context, id string) error {
	if _, err := s.permit(ctx, api.ClonePermitRequest{ID: id, Swap: true}); err != nil {
		return err
	}
	m := s.Memory.Get()
	m.HighWater = s.Server.Status().HighWater.String() // R27: the mark outlives the data
	return errors.Join(s.Remember(m), context.Cause(ctx))
}

// killHung kills a hung server that the group can spare. Such a server could wake up and acknowledge a write, so only its
// death lets it leave the record (R20).
func (s *Suspender) killHung(ctx context.Context, id string) error {
	if !s.Server.Status().Hangs() {
		return nil
	}
	taken, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if err := s.mayStop(taken, id); err != nil || !s.Server.Status().Hangs() {
		return err
	}
	return s.Server.Kill(taken, "it hangs, and a clone is ready to replace its data")
}

// Rejoin makes a suspended server with new data follow the primary, and ends the alarms about the old data. The server
// acknowledges nothing before the keepers record it (R20). A failure may be retried.
func (s *Suspender) Rejoin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.RoleTimeout)
	defer cancel()
	ctx, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	switch p := s.Locator.Place(); {
	case p.Group == "":
	case !p.Fresh:
		return api.Errorf(api.NotReady, "no keeper says which server is the primary of %s", p.Group)
	case p.Switching():
		return p.ErrSwitch()
	default:
		if err := s.Follower.FollowAsClone(ctx, p.Grant.Primary); err != nil {
			return err
		}
	}
	s.Follower.ClearErrant()
	s.Alarms.SetAlarm("")
	return nil
}

// AcceptRebuilt takes an operator's word that the server has complete data again. Its GTIDs are still compared with the primary's.
func (s *Suspender) AcceptRebuilt(ctx context.Context, db *mysql.Server) error {
	ctx, release, err := s.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	state, err := s.Server.Probe(ctx)
	switch task := s.Server.Status().Clone; {
	case task.Runs():
		return errors.New(task.Why())
	case err != nil:
	case state.GTIDBinlogState == "" && state.GTIDSlavePos == "":
		err = errors.New("it has no transactions, so it was not rebuilt: clone it, or restore a backup")
	case state.Flavor == mysql.MySQL:
		err = db.EndClone(ctx, true)
	}
	if err == nil && (state.Empty || s.Server.Status().Clone.Deleted) {
		err = mysql.RemoveEmptyMark(state.DataDir)
	}
	if err != nil {
		return err
	}
	s.Server.SetDeleted(false)
	return statefile.Clear(s.Dir, statefile.Rebuilt)
}
