package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A stranger is a server outside the record that acknowledges the primary's commits (R28). A failover cannot ask it, and it
// may have the only copy of an acknowledged write.

// A mark has one of these texts in place of host names when the primary itself confirmed commits that no replica had acknowledged.
const (
	releasingKill    = "a KILL on the primary"
	releasingSetting = "the primary with semi-sync off"
)

// IsRelease reports whether a mark stands for commits that the primary released, and not for another server.
func IsRelease(mark fsm.Stranger) bool {
	return mark.Hosts == releasingKill || mark.Hosts == releasingSetting
}

// DescribeStranger says who confirmed commits without a recorded replica, according to the mark.
func DescribeStranger(mark fsm.Stranger) string {
	if mark.Hosts == releasingSetting {
		return "semi-sync was off on the primary, so clients may have got OK for unreplicated writes"
	}
	return mark.Hosts + " acknowledged writes outside the record"
}

// strangersIn names the strangers in a primary's heartbeat, or returns "". The record may be newer than the agent's copy.
// A recorded replica that is known not to acknowledge would hide a stranger in the count.
func (r *Record) strangersIn(state *fsm.State, g *fsm.HostGroup, beat api.AgentHeartbeatRequest) string {
	seen := beat.Acknowledgers
	if seen == nil || len(seen.Unrecorded) == 0 || beat.Committed != g.Committed || control.NoStrangers {
		return ""
	}
	recorded := map[string]string{} // address by server_id
	for _, address := range g.ReplicaSet() {
		if id := fleet.Datasource(state, address).ServerID; id != "" {
			recorded[id] = address
		}
	}
	surplus := seen.Surplus
	for _, id := range seen.Recorded {
		if b := r.Presence.Agent(recorded[id]); b.Heard && b.SemiSync.Known && !b.SemiSync.Managed && !b.SemiSync.Replica {
			surplus++
		}
	}
	var names []string
	for _, session := range seen.Unrecorded {
		switch {
		case recorded[session.ServerID] != "":
			surplus--
		case session.ServerID == "":
			names = append(names, session.Address)
		default:
			names = append(names, fmt.Sprintf("%s (server_id %s)", session.Address, session.ServerID))
		}
	}
	if surplus <= 0 {
		return ""
	}
	separator := " and "
	if surplus < len(names) {
		separator = " or " // the server does not say which sessions acknowledge
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), separator)
}

// noteStranger records what a primary's heartbeat says about strangers. The agent repeats a sighting until it has an answer,
// so the mark must be durable first.
func (r *Record) noteStranger(ctx context.Context, state *fsm.State, g *fsm.HostGroup, beat api.AgentHeartbeatRequest) error {
	if beat.Committed != g.Committed {
		return nil
	}
	mark, hosts := g.Stranger, r.strangersIn(state, g, beat)
	change := &fsm.MarkStranger{Group: g.Name, Committed: g.Committed, Index: mark.Index, Hosts: hosts}
	endless, cause := mark.Marked() && mark.Until == "", releasingKill
	if beat.SemiSync.WasOff || beat.SemiSync.StillOff {
		cause = releasingSetting
	}
	if mark.Marked() && !IsRelease(mark) {
		cause = mark.Hosts // a restarted primary is compared with that server too
	}
	switch {
	case hosts != "" && (!endless || IsRelease(mark)):
	case hosts != "", endless && beat.SemiSync.StillOff:
		return nil
	case beat.SemiSync.StillOff: // R37: the primary may confirm more before it dies, so no position is enough
		change.Hosts = cause
	case beat.Released != "" && beat.Released != mark.Until && (!endless || IsRelease(mark)):
		change.Hosts, change.Until = cause, beat.Released
	case endless && beat.Restart == nil && beat.Acknowledgers != nil:
		if change.Until = position.Join(beat.Released, beat.Acknowledgers.Position); change.Until != "" { // otherwise nothing was ever written
			change.Hosts = mark.Hosts
		}
	default:
		return nil
	}
	if !propose.Supported(r.Env, change) {
		return nil // Stranger uses the last heartbeat
	}
	switch err := propose.Report(ctx, r.Env, change); {
	case errors.Is(err, api.ErrStaleGeneration):
		return err // the agent repeats its report
	case err != nil: // such as full disks, which must not cost the primary its lease
		r.Env.Log.Warn("an unmanaged replica cannot be recorded", "group", g.Name, "stranger", cmp.Or(change.Hosts, mark.Hosts), "error", err)
	case hosts != "":
		r.Env.Log.Warn("a server outside the record acknowledges writes", "group", g.Name, "stranger", hosts)
	}
	return nil
}

// Stranger returns a group's mark. The primary's last heartbeat names the current strangers, also while a keeper is too old to
// store the mark.
func (r *Record) Stranger(state *fsm.State, g *fsm.HostGroup) fsm.Stranger {
	mark := g.Stranger
	beat := r.Presence.Agent(g.Primary())
	if hosts := r.strangersIn(state, g, beat.AgentHeartbeatRequest); hosts != "" {
		mark.Hosts = hosts
		mark.Until = ""
		if !mark.Marked() {
			mark.Since = r.Env.Now().Add(-beat.Age).UnixNano()
		}
	}
	return mark
}

// strangerCovered clears the mark of a stranger that has stopped, once a recorded replica has all that the primary had then.
func (v recordView) strangerCovered() *fsm.MarkStranger {
	g := v.group
	if g.Stranger.Until == "" || v.memberWith("", g.Stranger.Until) == "" {
		return nil
	}
	return &fsm.MarkStranger{Group: g.Name, Committed: g.Committed, Index: g.Stranger.Index}
}

// StrangerRisk describes what only a stranger may have beyond a replica's position, or returns "".
func (r *Record) StrangerRisk(group, received string) string {
	state := r.Env.Store.State()
	g := state.Group(group)
	if g == nil {
		return ""
	}
	mark := r.Stranger(state, g)
	if !mark.Marked() {
		return ""
	}
	if position.Required(received).Covers(position.Required(mark.Until)) {
		return ""
	}
	return DescribeStranger(mark) + ", and no semi-sync replica is known to have them"
}
