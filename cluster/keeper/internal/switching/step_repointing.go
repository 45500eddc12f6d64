package switching

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// followers are the members that are to follow the new primary.
func followers(s *fsm.Switch) []string {
	if s.ChangesRole() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Members), func(address string) bool { return address == s.ToAddress })
}

// firstFollowers lists the servers that are repointed during the promotion, because the first write may need their acknowledgement. It
// includes the old primary only if no other server can acknowledge. Repointing the old primary costs the most disk and CPU, and
// clients would wait for that. The list is empty if a parked replica already receives from the candidate.
func (d *driver) firstFollowers(s *fsm.Switch) []string {
	if d.parkedReceives(s) {
		return nil
	}
	all := followers(s)
	others := slices.DeleteFunc(slices.Clone(all), func(address string) bool { return address == s.FromAddress })
	if slices.ContainsFunc(others, func(address string) bool { return d.acknowledges(s, address) && d.silent(address) == nil }) {
		return others
	}
	return all
}

// acknowledges reports whether the record lets a server acknowledge (R20).
func (d *driver) acknowledges(s *fsm.Switch, address string) bool {
	state := d.survey.membership(s.Group, address)
	return state == fsm.ReplicaJoining || state == fsm.ReplicaMember
}

// repointing waits until the other servers follow the new primary. It skips absent servers, because no replica can join
// the record during a switch (R17). Heartbeats repoint those servers later.
func (d *driver) repointing(ctx context.Context, s *fsm.Switch) outcome {
	if s.ChangesRole() {
		return next(fsm.StateDone, "the replicas keep following "+s.ToAddress)
	}
	if d.followed == nil { // another leader promoted
		d.early = d.firstFollowers(s)
	}
	d.repointRest(ctx, s)
	meta := d.meta()
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Repoint)
	defer cancel()
	if d.followed != nil {
		<-d.followed.done
	}
	if d.followed == nil || d.followed.err != nil {
		d.followed = d.begin(func() (int, error) { return d.repoint(ctx, s, d.early, meta, d.Waits.Repoint) })
		<-d.followed.done
	}
	<-d.rest.done
	n, err := d.followed.n+d.rest.n, errors.Join(d.followed.err, d.rest.err)
	if err != nil {
		if ctx.Err() == nil {
			d.Env.Log.Warn("not every replica follows the new primary", "switch", s.ID, "error", err)
		}
		return next(fsm.StateDone, fmt.Sprintf("%d replicas follow %s; not yet, their agents go on: %s", n, s.ToAddress, display.Line(err)))
	}
	return next(fsm.StateDone, fmt.Sprintf("%d replicas follow %s", n, s.ToAddress))
}

// repointRest starts to repoint the servers that did not follow during the promotion, once.
func (d *driver) repointRest(ctx context.Context, s *fsm.Switch) {
	if d.rest != nil {
		return
	}
	meta := d.meta()
	late := slices.DeleteFunc(followers(s), func(address string) bool { return slices.Contains(d.early, address) })
	d.rest = d.begin(func() (int, error) {
		if len(late) > 0 {
			wait.Sleep(ctx, d.Waits.Release)
		}
		return d.repoint(ctx, s, late, meta, d.Waits.Repoint)
	})
}

// repoint orders servers to follow the new primary. It does not wait for an absent or silent agent, except briefly after
// an election. An agent that refuses keeps trying on its own or raises an alarm. A failover's old primary gets only
// Waits.Inform.
func (d *driver) repoint(ctx context.Context, s *fsm.Switch, addresses []string, meta wire.Meta, wait time.Duration) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var (
		all  sync.WaitGroup
		mu   sync.Mutex
		errs []error
		done int
	)
	began := time.Now()
	for _, address := range d.survey.withoutApart(s.Group, addresses) {
		all.Go(func() {
			ctx, cancel := d.whileHeard(ctx, func() time.Duration { return d.Presence.Agent(address).Age })
			defer cancel()
			if failover(s) && address == s.FromAddress {
				var moment context.CancelFunc
				ctx, moment = context.WithTimeout(ctx, d.Waits.Inform)
				defer moment()
			}
			err := d.follow(ctx, s, address, meta, began)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
				return
			}
			done++
		})
	}
	all.Wait()
	return done, errors.Join(errs...)
}

func (d *driver) follow(ctx context.Context, s *fsm.Switch, address string, meta wire.Meta, began time.Time) error {
	if err := d.silent(address); err != nil {
		return err
	}
	body := api.FollowDatasourceRequest{HostGroup: s.Group, Replica: fleet.Datasource(d.Env.Store.State(), address), Primary: candidate(s), Reign: d.reign(s)}
	body.Acknowledge = d.acknowledges(s, address) // R20
	final := func(err error) bool {
		return fleet.Refused(err) || d.away(err) || errors.Is(err, wire.ErrNotConnected) && time.Since(began) > d.Waits.Grace
	}
	err := d.retry(ctx, d.Waits.Role, final, func(ctx context.Context) error {
		_, err := d.orderAgent(ctx, address, api.FollowDatasource, meta, body)
		return err
	})
	if err == nil {
		return nil
	}
	if gone := d.silent(address); gone != nil {
		return gone
	}
	return fmt.Errorf("%s: %w", address, err)
}
