package switching

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// maxReason bounds a proxy's own words in a switch's record, in bytes.
const maxReason = 400

// recheck is the polling interval while a step waits for a lease to expire.
const recheck = 20 * time.Millisecond

// stopping prepares the candidates, parks a replica, then holds writes on every proxy. R13: fencing needs a prepared
// candidate, and every proxy stopped or without a lease.
func (d *driver) stopping(ctx context.Context, s *fsm.Switch) outcome {
	defer d.beginHold() // a rollback holds writes too
	if err := d.reachSource(ctx, s); err != nil {
		return undo(fsm.StateRollingBack, cmp.Or(d.aborted(), err))
	}
	drain := time.Duration(s.Settings.DrainTimeout)
	ctx, cancel := context.WithTimeout(ctx, max(drain, d.Times.Wait)+d.Waits.Grace+d.Times.Promise+d.parkingTime(s)+triesTime(s))
	defer cancel()
	prepared, err := d.prepare(ctx, s)
	switch {
	case d.aborted() != nil:
		return undo(fsm.StateRollingBack, d.aborted())
	case err != nil:
		return undo(fsm.StateRollingBack, err)
	}
	d.park(ctx, s)
	d.beginHold() // R4: before any order to stop
	stopped, err := d.drainProxies(ctx, s)
	switch {
	case d.aborted() != nil:
		return undo(fsm.StateRollingBack, d.aborted())
	case err != nil:
		code, _ := api.CodeOf(err)
		if code != api.DrainTimeout {
			code = api.ProxyNotStopped
		}
		return undo(fsm.StateRollingBack, api.Errorf(code, "stop writing: %s", display.Line(err)))
	}
	out := next(fsm.StateFencing, stoppedNote(stopped)+d.triesNote())
	out.Prepared, out.Stopped = prepared, stopped
	if len(prepared) > 0 {
		out.Note += ", candidate prepared"
		out.Incarnation = prepared[0].Incarnation
	}
	out.Checks = []fsm.Check{d.survey.checkReported(s, stopped)}
	return out
}

// stoppedNote summarises how the proxies stopped writing.
func stoppedNote(list []fsm.Stopped) string {
	var waited []string
	for _, p := range list {
		if p.How != api.ProxyStopped {
			waited = append(waited, fmt.Sprintf("%s: %s (%s)", p.Proxy, p.How, p.Note))
		}
	}
	note := fmt.Sprintf("%d proxies stopped with nothing in flight", len(list)-len(waited))
	if len(waited) > 0 {
		note += "; " + strings.Join(waited, "; ")
	}
	return note
}

// candidates lists the servers that this switch may promote (R17).
func (d *driver) candidates(s *fsm.Switch) []string {
	if !s.Any {
		return []string{s.ToAddress}
	}
	list := []string{s.ToAddress}
	for i, address := range s.Members {
		if i != s.From && address != s.ToAddress && !slices.Contains(s.Settings.Never, address) && d.survey.promotable(s, address) {
			list = append(list, address)
		}
	}
	return list
}

// prepare prepares the candidates. When the keeper chooses, one is enough, and slow candidates drop out. A failover that
// takes joining replicas or an observer must prepare every recorded replica.
func (d *driver) prepare(ctx context.Context, s *fsm.Switch) ([]fsm.Prepared, error) {
	if s.ChangesRole() {
		return nil, nil // it needs a confirmed fence, so no failsafe promise has to end
	}
	if !failover(s) && !d.survey.promotable(s, s.ToAddress) { // only a neighbour passes the preflight without being a member
		return d.prepareNeighbour(ctx, s)
	}
	list, joining := d.candidates(s), d.survey.takesJoining(s) || len(s.StandIns) > 0
	if joining {
		others := slices.DeleteFunc(d.survey.recorded(s), func(a string) bool { return slices.Contains(list, a) })
		list = append(list, others...)
	}
	if s.Any {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Waits.Grace+d.Times.Promise)
		defer cancel()
	}
	prepared, errs := make([]fsm.Prepared, len(list)), make([]error, len(list))
	var all sync.WaitGroup
	for i, address := range list {
		all.Go(func() { prepared[i], errs[i] = d.prepareOne(ctx, s, address) })
	}
	all.Wait()
	prepared = slices.DeleteFunc(prepared, func(p fsm.Prepared) bool { return p.Address == "" })
	if len(prepared) == 0 {
		code, _ := api.CodeOf(errs[0])
		return nil, api.Errorf(code, "%s", display.Line(errors.Join(errs...)))
	}
	if joining {
		return prepared, d.allPrepared(s, prepared)
	}
	return prepared, nil
}

func (d *driver) prepareOne(ctx context.Context, s *fsm.Switch, address string) (fsm.Prepared, error) {
	var state api.AgentState
	body := api.PrepareDatasourceRequest{HostGroup: s.Group, Candidate: d.member(s, address), LeaseMS: d.Times.Lease.Milliseconds()}
	final := func(err error) bool { return fleet.Refused(err) || s.Any && d.away(err) }
	ctx, more, cancel := d.prepareTimeout(ctx, s)
	defer cancel()
	err := d.retry(ctx, 0, final, func(ctx context.Context) (err error) {
		state, err = d.orderAgent(ctx, address, api.PrepareDatasource, d.meta(), body)
		return d.outlivePromise(ctx, address, err, more)
	})
	switch {
	case err != nil:
		return fsm.Prepared{}, fmt.Errorf("prepare %s: %w", address, err)
	case state.Incarnation == "" || state.Prepared != s.Generation:
		return fsm.Prepared{}, api.Errorf(api.NotPrepared, "the agent of %s did not confirm that it is prepared for generation %d", address, s.Generation)
	}
	return fsm.Prepared{Address: address, Incarnation: state.Incarnation}, nil
}

// stopWriting stops every proxy. One refusal cancels the rest, which would hold writes in vain. With patience, a
// proxy whose drain stands still for so long refuses with DrainStalled.
func (d *driver) stopWriting(ctx context.Context, s *fsm.Switch, wait, patience time.Duration) ([]fsm.Stopped, error) {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	var (
		all     sync.WaitGroup
		mu      sync.Mutex
		errs    []error
		stopped []fsm.Stopped
	)
	// All other proxies have no lease (R5).
	for _, p := range d.Voters.Holders(d.Env.Store.State(), s.Cluster) {
		all.Go(func() {
			how, err := d.stopProxy(ctx, s, p, wait, patience)
			if err != nil && fleet.Refused(err) {
				giveUp(fmt.Errorf("proxy %s: %w", p.ID, err))
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("proxy %s: %w", p.ID, err))
				return
			}
			stopped = append(stopped, how)
		})
	}
	all.Wait()
	err := errors.Join(errs...)
	if refusal := context.Cause(ctx); err != nil && refusal != nil && !errors.Is(refusal, ctx.Err()) {
		err = refusal
	}
	slices.SortFunc(stopped, func(a, b fsm.Stopped) int { return strings.Compare(a.Proxy, b.Proxy) })
	return stopped, err
}

// stopProxy returns when the proxy has drained or its lease has expired (R2). In a planned switch a live proxy gets the
// drain timeout, and may refuse. A failover waits only for the lease, because a transaction on a dead primary never ends.
func (d *driver) stopProxy(ctx context.Context, s *fsm.Switch, p *fsm.Proxy, wait, patience time.Duration) (fsm.Stopped, error) {
	ctx, cancel := context.WithTimeout(ctx, max(wait, d.Times.Wait+d.Waits.Grace))
	defer cancel()
	meta := d.meta()
	body := api.StopWritingProxyDatasourceRequest{HostGroup: s.Group, Index: s.From, Primary: source(s), Sever: severs(s)}
	if s.Kind == fsm.KindPlanned && d.Presence.Agent(s.ToAddress).LagMS == 0 { // a session keeps the privileges that it logged in with
		body.Candidate = s.ToAddress
	}
	beat := d.Presence.Proxy(p)
	body.CloseLockHolders = !failover(s) && (beat.KnowsTries || !beat.Heard) && d.closesLockHolders() // a new leader may not have heard it yet
	if !severs(s) && beat.KnowsTries {
		body.Try, body.PatienceMS = d.try(), patience.Milliseconds()
	}
	answered := make(chan error, 1)
	var unchecked string // valid after a receive from answered
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	asking.Go(func() {
		answered <- d.retry(ctx, wait, fleet.Refused, func(ctx context.Context) (err error) {
			unchecked, err = d.survey.orderStop(ctx, p, meta, body)
			return err
		})
	})
	tick := time.NewTicker(recheck)
	defer tick.Stop()
	reason, ended := "not reached", ctx.Done()
	for {
		select {
		case err := <-answered:
			switch {
			case err == nil && unchecked != "":
				return fsm.Stopped{Proxy: p.ID, How: api.ProxyStopped, Note: phrase.Unchecked(unchecked)}, nil
			case err == nil:
				return fsm.Stopped{Proxy: p.ID, How: api.ProxyStopped}, nil
			case errors.Is(err, api.ErrNoSuchGroup): // the proxy cannot write to an unknown group
				return fsm.Stopped{Proxy: p.ID, How: api.ProxyStopped, Note: "it does not have the host group"}, nil
			case ctx.Err() != nil || !severs(s):
				if how, ok := d.proxyOut(s, p, display.Line(err)); ok && !fleet.Refused(err) {
					return how, nil
				}
				return fsm.Stopped{}, err
			}
			reason, answered = clip.Head(display.Line(err), maxReason), nil // there is no second answer
		case <-tick.C:
			if how, ok := d.proxyOut(s, p, reason); ok {
				return how, nil
			}
		case <-ended:
			if answered == nil {
				return fsm.Stopped{}, api.Errorf(api.ProxyNotStopped, "%s", reason)
			}
			ended = nil // the call ends too, with a better error
		}
	}
}

// proxyOut reports whether a proxy's lease for the group has expired, or was given back.
func (d *driver) proxyOut(s *fsm.Switch, p *fsm.Proxy, reason string) (fsm.Stopped, bool) {
	if now := d.Env.Store.State().Proxy(p.Cluster, p.ID); now != nil && now.Incarnation == p.Incarnation && now.Status == fsm.StatusUnreg {
		return fsm.Stopped{Proxy: p.ID, How: api.ProxyStopped, Note: "it has unregistered"}, true // R5: it has no lease
	}
	beat := d.Presence.Proxy(p)
	if !severs(s) && d.Connections.HasProxy(p) && beat.Age < d.Times.Lease {
		return fsm.Stopped{}, false // the proxy is alive and draining
	}
	if d.Leases.ProxyLeft(p, s.Group) > 0 {
		return fsm.Stopped{}, false
	}
	return fsm.Stopped{Proxy: p.ID, How: api.LeaseOut, Note: fmt.Sprintf("%s, silent for %v", reason, beat.Age.Round(time.Millisecond))}, true
}
