package replicas

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// Under write_alone a lossless group degrades too. No lossless failover accepts a degraded group, so the group must stay
// degraded until a member has every commit that did not wait (R44).

// longestAlone bounds one GroupWriteAlone.
const longestAlone = 7 * 24 * time.Hour

func (r *Record) groupWriteAlone(ctx context.Context, c *rpc.Request[api.GroupWriteAloneRequest]) (rpc.None, error) {
	body := c.Body
	if body.ForMS < 0 || body.ForMS > longestAlone.Milliseconds() {
		return rpc.None{}, api.Errorf(api.BadRequest, "asynchronous fallback can be allowed for up to 7 days: for longer, set write_alone in its configuration")
	}
	allow := &fsm.AllowAlone{Group: body.HostGroup, For: body.ForMS * int64(time.Millisecond), By: c.Caller.ID, Reason: body.Reason}
	_, err := r.Env.Propose(ctx, c.Raw, allow)
	return rpc.None{}, err
}

// aloneRunOut ends a GroupWriteAlone whose time is over, or returns nil.
func (r *Record) aloneRunOut(g *fsm.HostGroup) *fsm.AllowAlone {
	if !g.AloneAllowed.On || g.AloneAllowed.Active(r.Env.Now().UnixNano()) {
		return nil
	}
	return &fsm.AllowAlone{Group: g.Name, By: "keeper " + r.Env.Name(), Reason: "its time is over", RunOut: true}
}

// whyAlone says why a primary should write alone although no commit is stuck yet, or returns "".
func (v recordView) whyAlone() string {
	g, p := v.group, v.beats[v.primary]
	switch {
	case !g.MayWriteAlone() || len(g.Recorded) == 0 || !p.Answers() || !p.SemiSync.Managed || p.Stopping != "":
		return ""
	case v.uncopied: // R34
		return "the primary was restarted, and no replica receives from it"
	case !p.Open(g) || slices.ContainsFunc(g.ReplicaSet(), v.mayAcknowledge):
		return ""
	}
	return "every replica is down or being stopped: " + strings.Join(g.ReplicaSet(), ", ")
}

// mayAcknowledge is false for a replica that is known to be down, or about to stop. A server may outlive its agent.
func (v recordView) mayAcknowledge(address string) bool {
	b := v.beats[address]
	if b.Silent {
		return v.beats[v.primary].SemiSync.Clients > 0
	}
	return !b.Dead && !v.stopping(address)
}

// target is what a member must have before the primary stops counting as alone.
type target struct {
	restoration
	position string // of the primary; empty: it has logged nothing
	read     time.Time
}

// restoration names a time in which every commit has waited for a replica.
type restoration struct {
	index   uint64 // of the entry that turned semi-sync on
	started int64  // the primary's process, because crash recovery commits transactions without an acknowledgement
}

// restoration reports whether the commits of a primary that wrote alone wait again.
func (v recordView) restoration() (_ restoration, ok bool) {
	d, p := v.group.Degraded, v.beats[v.primary]
	waits := v.acted(p, d.Index) && p.SemiSync.Source && p.Restart == nil
	return restoration{d.Index, p.Started}, d.Alone && d.Restoring && waits
}

// hasLoneWrites names a member that acknowledges, and has all that the primary wrote alone.
func (v recordView) hasLoneWrites() string {
	now, ok := v.restoration()
	if !ok || v.target.restoration != now { // R44
		return ""
	}
	if i := slices.IndexFunc(v.group.Recorded, v.acknowledges); i >= 0 && v.target.position == "" {
		return v.group.Recorded[i].Address
	}
	return v.memberWith("", v.target.position)
}

// readTarget asks the primary for its position once semi-sync is on again, because a heartbeat's position could be from before
// that. It asks again after a lease: MySQL's set has the GTID of a session's gtid_next, which may never commit.
func (r *Record) readTarget(ctx context.Context, group string, targets map[string]target) {
	state := r.Env.Store.State()
	g := state.Group(group)
	if g == nil || !g.Degraded.Alone {
		delete(targets, group)
		return
	}
	v := r.viewRecord(state, g)
	now, ok := v.restoration()
	known := targets[group].restoration == now && time.Since(targets[group].read) < r.Times.Lease
	if !ok || known || !slices.ContainsFunc(g.Recorded, v.acknowledges) {
		return
	}
	logged, err := r.loggedPosition(ctx, v.primary)
	if err != nil {
		r.Env.Log.Debug("the group stays degraded until its primary gives its position", "group", group, "error", err)
		return
	}
	targets[group] = target{now, logged, time.Now()}
}
