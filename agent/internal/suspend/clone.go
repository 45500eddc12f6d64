package suspend

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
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
func (h *Handover) MayReplace(ctx context.Context, id, donor string, external bool) (api.Peer, error) {
	return h.permit(ctx, api.ClonePermitRequest{ID: id, Donor: donor, External: external})
}

// permit combines the keepers' decision (R27) with the agent's own knowledge, which may be newer.
func (h *Handover) permit(ctx context.Context, req api.ClonePermitRequest) (api.Peer, error) {
	if h.Memory.Get().HostGroup == "" && errors.Is(h.Server.Status().Trouble, mysql.ErrUnsupported) {
		return api.Peer{}, nil // zero gives such a server no role
	}
	if h.Memory.Get().HostGroup == "" && h.Server.State().Flavor == mysql.MySQL && h.Contact.Last().Answered.IsZero() {
		return api.Peer{}, nil // an agent without keepers serves MySQL's clones too
	}
	if h.Server.Status().Clone.Restarting {
		return api.Peer{}, api.Errorf(api.TaskInProgress, "%s: %s", h.Database.Address(), health.UnderRestart)
	}
	var answer api.ClonePermitAnswer
	if err := h.Contact.Ask(ctx, api.ClonePermit, req, &answer); err != nil {
		return api.Peer{}, err
	}
	switch p := h.Locator.Place(); {
	case p.Group == "":
	case p.Primary == h.Database.Address():
		return api.Peer{}, p.ErrPrimary()
	case p.Stamp.Compare(answer.Stamp) > 0:
		return api.Peer{}, p.ErrSwitch()
	}
	return answer.Donor, nil
}

// MayDonate asks the keepers whether they have permitted the clone id from this server to the datasource recipient.
// It waits up to permitWait for a leader.
func (h *Handover) MayDonate(ctx context.Context, id, recipient string) error {
	for until := time.Now().Add(permitWait); ; {
		err := h.Contact.Ask(ctx, api.DonorPermit, api.DonorPermitRequest{ID: id, Recipient: recipient}, nil)
		if err == nil || errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) || !wait.Sleep(ctx, permitPoll) {
			return err
		}
	}
}

// SetCloning marks the server as the recipient of a clone. A recipient is no candidate and no donor.
func (h *Handover) SetCloning(on bool) {
	h.Server.SetCloning(on)
	if on {
		h.Backups.Cancel(errors.New(health.UnderClone))
	}
	h.Contact.Hurry()
}

// Suspend repeats TrySuspend while a switch is open or the server is still a recorded replica.
func (h *Handover) Suspend(ctx context.Context, id string, check bool) (resume func(), err error) {
	return h.suspendWith(ctx, func() error { return h.TrySuspend(ctx, id, check) })
}

// TrySuspend suspends the agent for the clone id. With check, it fails unless the server may stop now.
func (h *Handover) TrySuspend(ctx context.Context, id string, check bool) error {
	if check {
		if err := h.killHung(ctx, id); err != nil {
			return err
		}
		if err := h.unrecorded(); err != nil { // before the role lock, which the reconcile loop needs to turn acknowledgements off
			return err
		}
	}
	taken, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if check {
		if err := cmp.Or(h.mayStop(taken, id), h.unrecorded()); err != nil {
			return err
		}
	}
	h.Server.SetSuspended(true)
	return nil
}

// mayStop gets the keepers' permit to stop the server. ctx holds the role lock.
func (h *Handover) mayStop(ctx context.Context, id string) error {
	if _, err := h.permit(ctx, api.ClonePermitRequest{ID: id, Swap: true}); err != nil {
		return err
	}
	m := h.Memory.Get()
	m.HighWater = h.Server.Status().HighWater.String() // R27: the mark outlives the data
	return errors.Join(h.Remember(m), context.Cause(ctx))
}

// killHung kills a hung server that the group can spare. Such a server could wake up and acknowledge a write, so only its
// death lets it leave the record (R20).
func (h *Handover) killHung(ctx context.Context, id string) error {
	if !h.Server.Status().Hangs() {
		return nil
	}
	taken, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if err := h.mayStop(taken, id); err != nil || !h.Server.Status().Hangs() {
		return err
	}
	return h.Server.Kill(taken, "it hangs, and a clone is ready to replace its data")
}

// Rejoin makes a suspended server with new data follow the primary, and ends the alarms about the old data. The server
// acknowledges nothing before the keepers record it (R20). A failure may be retried.
func (h *Handover) Rejoin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, h.RoleTimeout)
	defer cancel()
	ctx, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if h.Clients != nil {
		if err := h.Clients.ForgetFilters(); err != nil {
			return err
		}
	}
	switch p := h.Locator.Place(); {
	case p.Group == "":
	case !p.Fresh:
		return api.Errorf(api.NotReady, "no keeper says which server is the primary of %s", p.Group)
	case p.Switching():
		return p.ErrSwitch()
	default:
		if err := h.Follower.FollowAsClone(ctx, p.Grant.Primary); err != nil {
			return err
		}
	}
	h.Follower.ClearErrant()
	h.Alarms.SetAlarm("")
	return nil
}

// AcceptRebuilt takes an operator's word that the server has complete data again. Its GTIDs are still compared with the primary's.
func (h *Handover) AcceptRebuilt(ctx context.Context, db *mysql.Server) error {
	ctx, release, err := h.RoleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	s, err := h.Server.Probe(ctx)
	switch task := h.Server.Status().Clone; {
	case task.Runs():
		return errors.New(task.Why())
	case err != nil:
	case s.GTIDBinlogState == "" && s.GTIDSlavePos == "":
		err = errors.New("it has no transactions, so it was not rebuilt: clone it, or restore a backup")
	case s.Flavor == mysql.MySQL:
		err = db.EndClone(ctx, true)
	}
	if err == nil && s.Empty {
		err = mysql.RemoveEmptyMark(s.DataDir)
	}
	if err != nil || h.Clients == nil {
		return err
	}
	return h.Clients.ForgetFilters()
}
