package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// watch marks silent proxies and agents as lost, and removes silent unregistered proxies.
func (v *Voters) watch(ctx context.Context, term uint64) {
	interval := max(v.times.LostAfter/20, 10*time.Millisecond)
	round, paused := feature.Rounds{Interval: interval}, false
	for wait.Tick(ctx, interval) {
		if paused = round.Late(time.Now()) || paused; paused && !v.Resume(ctx) {
			continue
		}
		paused = false
		state := v.env.Store.State()
		for _, e := range v.expired(state) {
			v.expire(ctx, term, e)
		}
		v.presence.forget(state)
		v.leases.forget()
		v.names.forget()
	}
}

// expiry is a command that marks a process as lost or removes it. It is due only while silent() >= least.
type expiry struct {
	command fsm.Command
	silent  func() time.Duration
	least   time.Duration
}

// expire records an expiry and blocks heartbeats meanwhile. A heartbeat thus either prevents the expiry or reverses it.
// Otherwise a process could get an answer and still be marked lost.
func (v *Voters) expire(ctx context.Context, term uint64, e expiry) {
	ctx, cancel := context.WithTimeout(ctx, v.times.CallTimeout)
	defer cancel()
	v.presence.deciding.Lock()
	defer v.presence.deciding.Unlock()
	if e.silent() < e.least {
		return
	}
	if err := propose.InTerm(ctx, v.env, term, e.command); err != nil && ctx.Err() == nil {
		v.env.Log.Warn("cannot record a silent proxy or agent", "command", e.command, "error", err)
	}
}

// expired lists the expiries that are due.
func (v *Voters) expired(state *fsm.State) []expiry {
	var list []expiry
	crowded := v.forgotten(state)
	for _, row := range state.AllProxies("") {
		silent := func() time.Duration { return v.presence.Proxy(row).Age }
		age := silent()
		out := v.leases.proxyLeftAnywhere(state, row) == 0 // R5
		switch {
		case row.IsInstance() && out && age > v.times.Lease: // no operator needs to see this row, and a process that comes back is listed again
			v.env.Log.Info("silent process of a reload removed", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, v.times.Lease})
		case row.Status == fsm.StatusUp && age >= v.times.LostAfter:
			v.env.Log.Warn("proxy lost", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			lost := &fsm.SetProxyStatus{Cluster: row.Cluster, ID: row.ID, From: row.Status, To: fsm.StatusLost, Reason: "no heartbeat for " + age.Round(time.Millisecond).String()}
			list = append(list, expiry{lost, silent, v.times.LostAfter})
		case out && row.Status == fsm.StatusUnreg && age >= v.times.RemoveAfter:
			v.env.Log.Warn("proxy removed", "cluster", row.Cluster, "proxy", row.ID, "was", row.Status, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, v.times.RemoveAfter})
		case out && age > v.times.Lease && (row.Status == fsm.StatusUnreg || age >= v.times.LostAfter) && replaceable(state, row):
			v.env.Log.Info("proxy removed: it is gone, and not expected back", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, v.times.Lease})
		case slices.Contains(crowded, row):
			v.env.Log.Warn("missing proxy removed: there are too many", "cluster", row.Cluster, "proxy", row.ID, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.RemoveProxy{Cluster: row.Cluster, ID: row.ID, From: row.Status}, silent, v.times.Lease})
		}
	}
	for _, row := range state.Agents() {
		silent := func() time.Duration { return v.presence.Agent(row.Address).Age }
		if age := silent(); row.Status == fsm.StatusUp && age >= v.times.LostAfter {
			v.env.Log.Warn("agent lost", "datasource", row.Address, "silent", age.Round(time.Millisecond))
			list = append(list, expiry{&fsm.SetAgentStatus{Address: row.Address, Incarnation: row.Incarnation, Status: fsm.StatusLost}, silent, v.times.LostAfter})
		}
	}
	return list
}

// replaceable reports whether a proxy's newest key comes from a standing secret, or is a local proxy's and revoked.
// Then nobody expects that name back.
func replaceable(state *fsm.State, row *fsm.Proxy) bool {
	var newest fsm.Credential
	for _, c := range state.Credentials() {
		if c.Cluster == row.Cluster && c.Name == row.ID && c.Since >= newest.Since {
			newest = *c
		}
	}
	return newest.Lapses || row.IsLocal() && newest.Revoked != 0
}

// Resume proves leadership after a pause of this keeper, and restarts all silence timers. Call Resume before acting on
// silence: a paused keeper heard nothing and may be deposed.
func (v *Voters) Resume(ctx context.Context) bool {
	attempt, cancel := context.WithTimeout(ctx, v.times.CallTimeout)
	defer cancel()
	if _, err := v.env.Store.Linearizable(attempt); err != nil {
		if ctx.Err() == nil {
			v.env.Log.Warn("this keeper was paused, and cannot prove that it still leads", "error", err)
		}
		return false
	}
	v.env.Log.Warn("this keeper was paused: silence is counted from now")
	v.presence.Reset()
	return true
}
