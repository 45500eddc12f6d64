package failsafe

import (
	"cmp"
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// Promise promises the primary's agent to accept no promotion for
// a while (R18). The promise is on the disk before the answer (R16).
func (f *Failsafe) Promise(ctx context.Context, asker string, body api.PromiseFailsafeRequest) (api.PromiseFailsafeAnswer, error) {
	received := clock.Now()
	address := f.cfg.Memory.Get().Address
	var answer api.PromiseFailsafeAnswer
	if asker != body.Primary || asker == address {
		return answer, api.Errorf(api.Forbidden, "%s: the agent of %q asks for %q", api.PromiseFailsafe, asker, body.Primary)
	}
	if f.refused.Load() {
		return answer, api.Errorf(api.NoPromise, "the keepers know another agent for %s", address)
	}
	if body.Restart != nil {
		if err := stranger(f.cfg.Memory.Get(), asker); err != nil {
			return answer, err
		}
		if err := f.cfg.Restarts.ReceivedNoMore(ctx, body.Restart); err != nil { // R29
			return answer, err
		}
	}
	length := timesOf(body.LeaseMS).Promise
	err := f.cfg.Promises.give(received, body.Primary, body.Stamp, length, func() error {
		m := f.cfg.Memory.Get()
		return cmp.Or(stranger(m, asker), refuses(m, body, f.Newest(m.HostGroup)))
	})
	if err != nil {
		return answer, err
	}
	if f.promised() {
		f.cfg.Log.Warn("promised to accept no promotion: the primary hears no keeper", "primary", body.Primary, "stamp", body.Stamp,
			"for", length.Round(time.Millisecond))
	}
	return api.PromiseFailsafeAnswer{Address: address, Round: body.Round, PromiseMS: length.Milliseconds(), Compared: body.Restart != nil}, nil
}

// stranger refuses the agent of a server outside the host group.
func stranger(m rolestate.Memory, asker string) error {
	if _, ok := m.Peer(asker); !ok {
		return api.Errorf(api.Forbidden, "%s: %s is no member of host group %q here", api.PromiseFailsafe, asker, m.HostGroup)
	}
	return nil
}

// refuses returns the reason why the memory forbids a promise (R18c), or nil.
func refuses(m rolestate.Memory, body api.PromiseFailsafeRequest, newest api.Stamp) error {
	if newest.Compare(m.Stamp) < 0 {
		newest = m.Stamp
	}
	if switchIsOver(body, newest) { // R18g
		body.Stamp, newest = lastStep(newest), lastStep(newest)
	}
	switch {
	case m.HostGroup == "" || m.HostGroup != body.HostGroup:
		return api.Errorf(api.IdentityMismatch, "%s belongs to host group %q, not %q", m.Address, m.HostGroup, body.HostGroup)
	case !m.Failsafe:
		return api.Errorf(api.NoPromise, "host group %s does not use failsafe, as far as is known here", m.HostGroup)
	case body.Stamp.Compare(newest) < 0: // R18c
		return api.Errorf(api.StaleGeneration, "this agent has seen fencing token %s, the primary %s", newest, body.Stamp)
	case m.IsAbandoned(): // R31
		return api.Errorf(api.NoPromise, "%s has the history that an in-place PITR abandoned", m.Address)
	case m.Role != rolestate.RoleNotPrimary:
		return api.Errorf(api.NoPromise, "%s is the primary itself, or nobody has said that it is not", m.Address)
	case rolestate.InSwitch(newest.Step):
		return api.Errorf(api.NoPromise, "a switch of host group %s is open: fencing token %s", m.HostGroup, newest)
	case m.Prepared != 0 && m.Prepared >= newest.Generation && newest.Step != api.StepIdle:
		return api.Errorf(api.NoPromise, "%s is prepared to become the primary in generation %d", m.Address, m.Prepared)
	}
	return nil
}

// promised counts a promise and reports whether it starts a series.
func (f *Failsafe) promised() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.promisedAt == 0 || clock.Since(f.promisedAt) > clock.Default
	f.promisedAt = clock.Now()
	f.counts.Promised++
	return first
}
