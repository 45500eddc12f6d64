package failsafe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// roundLook is the pause between checks for a due round.
const roundLook = 50 * time.Millisecond

// Reasons why failsafe ends.
const (
	endedByKeeper   = "keeper answers"
	endedByRole     = "not the primary"  // or failsafe was turned off
	endedUnpromised = "promises missing" // read-only until a keeper answers or all agents promise
)

var errNotNow = errors.New("failsafe cannot be used")

// Run asks the replicas' agents for promises while no keeper answers, until ctx ends.
func (f *Failsafe) Run(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-f.cfg.Lease.Secured(): // R14: read-only first
	}
	for ctx.Err() == nil {
		wait.Sleep(ctx, f.step(ctx))
	}
}

// step runs a round if one is due, and returns the next pause.
func (f *Failsafe) step(ctx context.Context) time.Duration {
	m := f.cfg.Memory.Get()
	times := timesOf(m.LeaseMS)
	if !f.silent(times) {
		f.end(endedByKeeper, nil)
		return max(times.Silence()-f.unheard(), 0) + roundLook // on a busy host, an answer is often just that late
	}
	_, err := f.mayAsk(m)
	began := clock.Now()
	if err == nil {
		err = f.round(ctx)
	} else if !m.Failsafe || m.Role != rolestate.RolePrimary {
		f.end(endedByRole, err)
		return roundLook
	}
	if ctx.Err() != nil {
		return 0
	}
	if err == nil {
		return max(times.Again-clock.Since(began), roundLook)
	}
	if !f.silent(times) { // a keeper has answered during the round
		return roundLook
	}
	f.mu.Lock()
	out, tell := clock.Until(f.until) <= times.Fence, !f.told && f.since.IsZero()
	f.told = f.told || tell
	f.mu.Unlock()
	if tell {
		f.cfg.Log.Error("no keeper answers, and failsafe does not hold: the server becomes read-only when its lease ends",
			"datasource", m.Address, "reason", err)
	}
	if out {
		f.end(endedUnpromised, err)
	}
	return roundLook
}

// unheard is the time since a keeper's last answer.
func (f *Failsafe) unheard() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return clock.Since(f.heard)
}

// silent reports whether the keepers have been silent long enough to start rounds.
func (f *Failsafe) silent(times clock.Times) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return clock.Since(f.heard) >= times.Silence()+f.answers.allowance(times)
}

// mayAsk returns the stamp for rounds and lending. It fails unless the stored role is primary (R18a) and no switch is
// known to be open (R18f).
func (f *Failsafe) mayAsk(m rolestate.Memory) (api.Stamp, error) {
	newest := f.Newest(m.HostGroup)
	switch {
	case !m.Failsafe || f.peers == nil:
		return m.Stamp, fmt.Errorf("%w: it is off", errNotNow)
	case f.refused.Load():
		return m.Stamp, fmt.Errorf("%w: the keepers know another agent for this server", errNotNow)
	case m.Role != rolestate.RolePrimary || m.ReplicaSet == "": // R18a
		return m.Stamp, fmt.Errorf("%w: this server is not the primary, or its replicas are not known", errNotNow)
	case newest.Compare(m.Stamp) > 0:
		return m.Stamp, fmt.Errorf("%w: this agent has heard of fencing token %s, and has not stored it yet", errNotNow, newest)
	case rolestate.InSwitch(m.Stamp.Step): // R18f
		return m.Stamp, fmt.Errorf("%w: a switch is open (fencing token %s)", errNotNow, m.Stamp)
	case f.cfg.Server.Dead():
		return m.Stamp, fmt.Errorf("%w: the database server is dead", errNotNow)
	case f.cfg.Server.Empty(): // R42
		return m.Stamp, fmt.Errorf("%w: the database server is empty", errNotNow)
	}
	return m.Stamp, nil
}

// round asks all other agents of the stored replica set for promises (R18b). If all promise, the lease starts at the
// round's send time (R18d).
func (f *Failsafe) round(ctx context.Context) error {
	token := f.cfg.Lease.Revocations() // before reading the role, so that no revocation is missed
	f.set.Lock()
	m := f.cfg.Memory.Get()
	stamp, err := f.mayAsk(m)
	times := timesOf(m.LeaseMS)
	f.mu.Lock()
	f.counts.Rounds++
	id, sent := f.counts.Rounds, clock.Now()
	end := sent.Add(times.Failsafe)
	if err == nil {
		f.asking = end // R17: pins the replica set
	}
	f.mu.Unlock()
	f.set.Unlock()
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.asking = 0
	}()
	restart, started := f.cfg.Restarts.Unadmitted()
	opened := f.hasOpened(m)
	if opened { // R18g: older agents compare whole stamps, and no agent adopts the stamp of a request
		stamp = lastStep(stamp)
	}
	if err == nil {
		err = f.collect(ctx, m, times, api.PromiseFailsafeRequest{
			HostGroup: m.HostGroup, Primary: m.Address, Stamp: stamp, Round: id, LeaseMS: times.Failsafe.Milliseconds(), Restart: restart,
			Opened: opened,
		})
	}
	if err == nil && restart != nil { // R29: every recorded replica has compared the process with itself
		f.cfg.Restarts.Promised(started)
	}
	if err == nil {
		err = f.hold(token, m, times, end)
	}
	if err != nil {
		f.mu.Lock()
		f.counts.Failed++
		f.mu.Unlock()
	}
	return err
}

// collect returns nil when every other member of the set has promised in time.
func (f *Failsafe) collect(ctx context.Context, m rolestate.Memory, times clock.Times, body api.PromiseFailsafeRequest) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, times.Round)
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	answers, n := make(chan error), 0
	for address := range strings.SplitSeq(m.ReplicaSet, ",") { // R18b
		if address == m.Address {
			continue
		}
		listen, ok := m.Peer(address)
		if !ok {
			return fmt.Errorf("the agent of %s is needed, and listens nowhere that is known: start it with --listen", address)
		}
		n++
		all.Go(func() {
			err := f.askOne(ctx, listen, address, body, data)
			select {
			case answers <- err:
			case <-ctx.Done():
			}
		})
	}
	for range n {
		select {
		case err := <-answers:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("not all of %s have promised within %v", m.ReplicaSet, times.Round)
		}
	}
	return nil
}

func (f *Failsafe) askOne(ctx context.Context, listen, address string, asked api.PromiseFailsafeRequest, body []byte) error {
	resp, err := f.peers(api.Peer{Address: address, Listen: listen})(ctx, api.PromiseFailsafe, nil, body)
	if err != nil {
		return fmt.Errorf("the agent of %s does not promise: %w", address, err)
	}
	var answer api.PromiseFailsafeAnswer
	if err := json.Unmarshal(resp.Data, &answer); err != nil {
		return fmt.Errorf("the promise of %s cannot be read: %w", address, err)
	}
	if answer.Address != address || answer.Round != asked.Round { // R18d
		return fmt.Errorf("round %d of %s was answered as round %d by %s", asked.Round, address, answer.Round, answer.Address)
	}
	if asked.Restart != nil && !answer.Compared {
		return fmt.Errorf("this server was restarted, and the agent of %s is too old to compare it with its own: upgrade that agent", address)
	}
	return nil
}

// hold takes the lease that a round has won, unless a change during the round forbids it.
func (f *Failsafe) hold(token uint64, asked rolestate.Memory, times clock.Times, end clock.Instant) error {
	m := f.cfg.Memory.Get()
	stamp, err := f.mayAsk(m)
	switch {
	case err != nil:
		return err
	case m.ReplicaSet != asked.ReplicaSet || stamp != asked.Stamp:
		return fmt.Errorf("%w: the group changed while promises were asked for", errNotNow)
	}
	f.mu.Lock()
	if clock.Since(f.heard) < times.Silence() {
		f.mu.Unlock()
		return fmt.Errorf("%w: a keeper answered while promises were asked for", errNotNow)
	}
	if !f.cfg.Lease.Extend(token, end, times, stamp) {
		f.mu.Unlock()
		return fmt.Errorf("%w: the role was taken away while promises were asked for", errNotNow)
	}
	f.until = max(f.until, end)
	begins := f.since.IsZero()
	if begins {
		f.since = time.Now()
		f.counts.Begun++
	}
	f.mu.Unlock()
	if begins {
		f.cfg.Log.Warn("failsafe holds: no keeper answers, and the agents of all replicas have promised to accept no promotion",
			"datasource", m.Address, "replicas", asked.ReplicaSet, "stamp", stamp, "lease", times.Failsafe)
	}
	f.cfg.Won(m)
	return nil
}

// end records why failsafe ended, if it was holding.
func (f *Failsafe) end(why string, reason error) {
	f.mu.Lock()
	since := f.since
	if !since.IsZero() {
		f.since, f.ended, f.endedAt = time.Time{}, why, time.Now()
	}
	f.mu.Unlock()
	if !since.IsZero() {
		log := f.cfg.Log
		if reason != nil {
			log = log.With("reason", reason)
		}
		log.Warn("failsafe does not hold any more", "datasource", f.cfg.Memory.Get().Address, "why", why, "held", time.Since(since).Round(time.Millisecond))
	}
}
