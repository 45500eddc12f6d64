package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// suspendWait bounds a clone's wait for the end of a switch, and for the server to leave the record.
	suspendWait = time.Minute
	suspendLook = 50 * time.Millisecond
	// permitWait bounds a donor's wait for the keepers' answer. It is below the recipient's patience.
	permitWait = 30 * time.Second
	permitLook = 250 * time.Millisecond
)

// MayReplace asks the keepers whether the clone id may replace this server's data, and returns the donor. An empty
// donor lets the keepers choose. The result is zero for an external donor, and for a server outside every host group.
func (a *Agent) MayReplace(ctx context.Context, id, donor string, external bool) (api.Peer, error) {
	return a.permit(ctx, api.ClonePermitRequest{ID: id, Donor: donor, External: external})
}

// permit combines the keepers' decision (R27) with the agent's own knowledge, which may be newer.
func (a *Agent) permit(ctx context.Context, req api.ClonePermitRequest) (api.Peer, error) {
	if a.memory.Get().HostGroup == "" && errors.Is(a.server.Status().Trouble, mysql.ErrUnsupported) {
		return api.Peer{}, nil // zero gives such a server no role
	}
	if a.memory.Get().HostGroup == "" && a.server.State().Flavor == mysql.MySQL && a.contact.last().answered.IsZero() {
		return api.Peer{}, nil // an agent without keepers serves MySQL's clones too
	}
	if a.server.Status().Clone.Restarting {
		return api.Peer{}, api.Errorf(api.TaskInProgress, "%s: %s", a.db.Address(), health.UnderRestart)
	}
	var answer api.ClonePermitAnswer
	if err := a.askLeader(ctx, api.ClonePermit, req, &answer); err != nil {
		return api.Peer{}, err
	}
	switch p := a.place(); {
	case p.group == "":
	case p.primary == a.db.Address():
		return api.Peer{}, api.Errorf(api.TaskRefused, "%s is the primary of %s: switch to another server first", a.db.Address(), p.group)
	case p.stamp.Compare(answer.Stamp) > 0:
		return api.Peer{}, p.errSwitch()
	}
	return answer.Donor, nil
}

// MayDonate asks the keepers whether they have permitted the clone id from this server to the datasource recipient.
// It waits up to permitWait for a leader.
func (a *Agent) MayDonate(ctx context.Context, id, recipient string) error {
	for until := time.Now().Add(permitWait); ; {
		err := a.askLeader(ctx, api.DonorPermit, api.DonorPermitRequest{ID: id, Recipient: recipient}, nil)
		if err == nil || errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) || !wait.Sleep(ctx, permitLook) {
			return err
		}
	}
}

// SetCloning marks the server as the recipient of a clone. A recipient is no candidate and no donor.
func (a *Agent) SetCloning(on bool) {
	a.server.SetCloning(on)
	if on {
		a.backups.recall(errors.New(health.UnderClone))
	}
	a.contact.Hurry()
}

// Suspend leaves the server to the clone id until resume is called. Meanwhile the agent refuses orders, and only stores
// grants. The lease is still enforced.
//
// With check, Suspend first waits up to a minute until the server may stop. Only the recovery of an interrupted clone
// omits the check.
func (a *Agent) Suspend(ctx context.Context, id string, check bool) (resume func(), err error) {
	for until := time.Now().Add(suspendWait); ; {
		if err = a.suspend(ctx, id, check); err == nil {
			return sync.OnceFunc(a.resume), nil
		}
		if errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) {
			return nil, err
		}
		if !wait.Sleep(ctx, suspendLook) {
			return nil, fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

func (a *Agent) suspend(ctx context.Context, id string, check bool) error {
	if check {
		if err := a.killHung(ctx, id); err != nil {
			return err
		}
		if err := a.unrecorded(); err != nil { // leaving the record needs the role lock
			return err
		}
	}
	taken, release, err := a.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if check {
		if err := cmp.Or(a.mayStop(taken, id), a.unrecorded()); err != nil {
			return err
		}
	}
	a.server.SetSuspended(true)
	return nil
}

// mayStop gets the keepers' permit to stop the server. ctx holds the role lock.
func (a *Agent) mayStop(ctx context.Context, id string) error {
	if _, err := a.permit(ctx, api.ClonePermitRequest{ID: id, Swap: true}); err != nil {
		return err
	}
	m := a.memory.Get()
	m.HighWater = a.server.Status().HighWater.String() // R27: the mark outlives the data
	return errors.Join(a.remember(m), context.Cause(ctx))
}

// killHung kills a hung server that the group can spare. Such a server could wake up and acknowledge a write, so only its
// death lets it leave the record (R20).
func (a *Agent) killHung(ctx context.Context, id string) error {
	if !a.server.Status().Hangs() {
		return nil
	}
	taken, release, err := a.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if err := a.mayStop(taken, id); err != nil || !a.server.Status().Hangs() {
		return err
	}
	return a.server.Kill(taken, "it hangs, and a clone is ready to replace its data")
}

func (a *Agent) resume() {
	a.server.SetSuspended(false)
	a.server.Recheck()
}

// unrecorded fails while a failover would need this server's answer (R19).
func (a *Agent) unrecorded() error {
	switch p := a.place(); {
	case p.group == "":
	case p.switching():
		return p.errSwitch()
	case p.grant.Acknowledge || a.memory.Get().Acks || a.db.ManagesSemiSync() && slices.Contains(p.grant.ReplicaSet, a.db.Address()):
		return api.Errorf(api.NotReady, "%s is still a recorded replica of %s, and a failover would wait for it: "+
			"check the keepers, and kill the server if it hangs", a.db.Address(), p.group)
	}
	return nil
}

// Rejoin makes a suspended server with new data follow the primary, and ends the alarms about the old data. The server
// acknowledges nothing before the keepers record it (R20). A failure may be retried.
func (a *Agent) Rejoin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
	defer cancel()
	ctx, release, err := a.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	if a.clients != nil {
		if err := a.clients.ForgetFilters(); err != nil {
			return err
		}
	}
	switch p := a.place(); {
	case p.group == "":
	case !p.fresh:
		return api.Errorf(api.NotReady, "no keeper says which server is the primary of %s", p.group)
	case p.switching():
		return p.errSwitch()
	default:
		if err := a.follower.FollowAsClone(ctx, p.grant.Primary); err != nil {
			return err
		}
	}
	a.follower.ClearErrant()
	a.alarms.SetAlarm("")
	return nil
}
