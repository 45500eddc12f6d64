package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
)

// watch marks silent proxies and agents as lost, and removes silent unregistered proxies.
func (r *Roster) watch(ctx context.Context, term uint64) {
	interval := max(r.times.LostAfter/20, 10*time.Millisecond)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	round, paused := feature.Rounds{Interval: interval}, false
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if paused = round.Late(time.Now()) || paused; paused && !r.Resume(ctx) {
			continue
		}
		paused = false
		state := r.env.Store.State()
		for _, e := range r.expired(state) {
			r.expire(ctx, term, e)
		}
		r.presence.forget(state)
		r.leases.forget()
		r.names.forget()
	}
}

// expiry is a command that is due while silent returns least or more.
type expiry struct {
	command fsm.Command
	silent  func() time.Duration
	least   time.Duration
}

// expire records an expiry and blocks heartbeats meanwhile. A heartbeat thus either prevents the expiry or reverses it.
// Otherwise a process could get an answer and still be marked lost.
func (r *Roster) expire(ctx context.Context, term uint64, e expiry) {
	ctx, cancel := context.WithTimeout(ctx, r.times.CallTimeout)
	defer cancel()
	r.presence.deciding.Lock()
	defer r.presence.deciding.Unlock()
	if e.silent() < e.least {
		return
	}
	if err := propose.InTerm(ctx, r.env, term, e.command); err != nil && ctx.Err() == nil {
		r.env.Log.Warn("cannot record a silent proxy or agent", "command", e.command, "error", err)
	}
}

// expired lists the expiries that are due.
func (r *Roster) expired(state *fsm.State) []expiry {
	var list []expiry
	crowded := r.forgotten(state)
	for _, row := range state.Proxies("") {
		silent := func() time.Duration { return r.presence.Proxy(row).Age }
		age := silent()
		out := r.leases.proxyLeftAnywhere(state, row) == 0 // R5
		switch {
		case row.IsInstance() && out && age > r.times.Lease: // nobody misses it; a process that comes back is listed again
			r.env.Log.Info("silent process of a reload removed", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, r.times.Lease})
		case row.Status == fsm.StatusUp && age >= r.times.LostAfter:
			r.env.Log.Warn("proxy lost", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			lost := &fsm.SetProxyStatus{Cluster: row.Cluster, ID: row.ID, From: row.Status, To: fsm.StatusLost, Reason: "no heartbeat for " + age.Round(time.Millisecond).String()}
			list = append(list, expiry{lost, silent, r.times.LostAfter})
		case out && row.Status == fsm.StatusUnreg && age >= r.times.RemoveAfter:
			r.env.Log.Warn("proxy removed", "cluster", row.Cluster, "proxy", row.ID, "was", row.Status, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, r.times.RemoveAfter})
		case slices.Contains(crowded, row):
			r.env.Log.Warn("missing proxy removed: there are too many", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, r.times.Lease})
		}
	}
	for _, row := range state.Agents() {
		silent := func() time.Duration { return r.presence.Agent(row.Address).Age }
		if age := silent(); row.Status == fsm.StatusUp && age >= r.times.LostAfter {
			r.env.Log.Warn("agent lost", "datasource", row.Address, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.SetAgentStatus{Address: row.Address, Incarnation: row.Incarnation, Status: fsm.StatusLost}, silent, r.times.LostAfter})
		}
	}
	return list
}

// Resume proves leadership after a pause of this keeper, and restarts all silence timers. Call Resume before acting on
// silence: a paused keeper heard nothing and may be deposed.
func (r *Roster) Resume(ctx context.Context) bool {
	attempt, cancel := context.WithTimeout(ctx, r.times.CallTimeout)
	defer cancel()
	if _, err := r.env.Store.Linearizable(attempt); err != nil {
		if ctx.Err() == nil {
			r.env.Log.Warn("this keeper was paused, and cannot prove that it still leads", "error", err)
		}
		return false
	}
	r.env.Log.Warn("this keeper was paused: silence is counted from now")
	r.presence.Reset()
	return true
}
