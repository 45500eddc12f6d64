package switching

import (
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// refusals holds each host group's last refused request or rolled-back automatic failover, in this keeper's memory. A
// refused request has no switch record.
type refusals struct {
	mu   sync.Mutex
	last map[string]api.Refused
}

// note stores a refusal, and ignores transient errors. It also ignores SwitchInProgress, which every further proxy gets
// for the same outage.
func (r *refusals) note(state *fsm.State, at time.Time, request *fsm.RequestSwitch, err error) {
	code, msg := api.CodeOf(err)
	switch code {
	case api.SwitchInProgress, api.NotLeader, api.NoLeader, api.NotReady, api.OutcomeUnknown, api.Deadline, api.Cancelled, api.Busy, api.SessionGone:
		return
	}
	if state.Group(request.Group) == nil {
		return // unknown names must not fill the map
	}
	if last := state.Switch(state.Group(request.Group).LastSwitch); code == api.TooFrequent && last != nil && failover(last) && last.Error != "" {
		msg += "; that failover failed: " + last.Error // the cause that the operator must remove
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[string]api.Refused{}
	}
	failovers := r.last[request.Group].Failovers
	if request.Kind == fsm.KindFailover && !request.ByOperator && code != api.PrimaryAlive {
		failovers++
	}
	r.last[request.Group] = api.Refused{Time: at.UTC(), By: request.RequestedBy, Reason: request.Reason, Code: code, Error: msg, Failovers: failovers}
}

// alive resets the count of refused failovers.
func (r *refusals) alive(group string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.last[group]; ok && last.Failovers > 0 {
		last.Failovers = 0
		r.last[group] = last
	}
}

func (r *refusals) of(group string) *api.Refused {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last, ok := r.last[group]; ok {
		return &last
	}
	return nil
}

// LastRefusal returns a group's last refused request, or nil.
func (sw *Switches) LastRefusal(group string) *api.Refused { return sw.memory.refusals.of(group) }
