package keeper

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/monitor"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/trust"
)

// Config configures a Keeper. Zero durations mean the defaults.
type Config struct {
	Store      Store
	Group      Group
	Leadership Leadership
	Peer       Peer // to forward op 0 to the leader
	Logger     hclog.Logger
	Version    string
	Dev        bool             // literal passwords are accepted in configurations
	Now        func() time.Time // the clock that stamps proposals; time.Now
	Hooks      []hook.Spec      // this keeper's own, run while it leads
	Monitor    monitor.Config
	Trust      *trust.Holder // the keeper's certificate and its copy of the roster; nil: it has none
	JoinCA     func() string // returns the hash of the CA whose key is in the join file, or ""; nil: there is no file
	DataDir    string        // where the periodic disk check writes; empty: no such check
	// StartEvents lets a group that stores nothing yet start its event log, and raise its feature level for that.
	StartEvents bool
	// Trends keeps the past figures of host groups and servers, beside Monitor's history.
	Trends bool

	Lease             time.Duration // of a proxy or an agent, from the sending of its heartbeat; 2 s
	HeartbeatInterval time.Duration // of proxies and agents; a fifth of a lease
	LostAfter         time.Duration // silence after which a proxy or agent is lost; 15 s
	RemoveAfter       time.Duration // silence after which switches ignore a lost or ready proxy, and an unregistered proxy is removed; 25 s
	SessionIdle       time.Duration // after which a client session is forgotten; 1 h
	CallTimeout       time.Duration // of one request to a proxy or agent, added to the order's own wait; 3 s
	PushTimeout       time.Duration // of one PushConfig; 20 s
	VoteTimeout       time.Duration // of one ProxyVoteFetch; 8 s
	RehearseEvery     time.Duration // between two checks of the disk and the hooks; 5 s

	// Disks returns the volume of DataDir as last measured, and must not block. It may be nil.
	Disks func() *api.Disks
	// OtherSites calls the keepers of other fleets, over TLS and without a certificate. With nil, no group can have a second site.
	OtherSites Peer
	// FollowSource edits a standby's configuration as a plan says. With nil, a standby follows no change of its source's settings or users.
	FollowSource func(document, group string, plan site.Plan) (string, error)
	// KeepSections gives an older configuration the backup policies and receivers of the live one that it lacks, and has a note for each.
	// With nil, a rollback removes them.
	KeepSections func(document, live string) (kept string, notes []string, err error)
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Lease = cmp.Or(c.Lease, lease.Default)
	c.HeartbeatInterval = cmp.Or(c.HeartbeatInterval, lease.For(c.Lease).Beat)
	c.LostAfter = cmp.Or(c.LostAfter, 15*time.Second)
	c.RemoveAfter = cmp.Or(c.RemoveAfter, 25*time.Second)
	c.SessionIdle = cmp.Or(c.SessionIdle, time.Hour)
	c.CallTimeout = cmp.Or(c.CallTimeout, 3*time.Second)
	c.PushTimeout = cmp.Or(c.PushTimeout, 20*time.Second)
	c.VoteTimeout = cmp.Or(c.VoteTimeout, 8*time.Second)
	return c
}

func (c Config) timing() fleet.Timing {
	return fleet.Timing{
		Times: lease.For(c.Lease), HeartbeatInterval: c.HeartbeatInterval, LostAfter: c.LostAfter, RemoveAfter: c.RemoveAfter,
		CallTimeout: c.CallTimeout, PushTimeout: c.PushTimeout, VoteTimeout: c.VoteTimeout,
	}
}

// Validate refuses a configuration that cannot work.
func (c Config) Validate() error {
	switch {
	case c.Store == nil || c.Group == nil || c.Leadership == nil || c.Peer == nil:
		return fmt.Errorf("keeper config: store, group, leadership and peer are needed")
	case c.HeartbeatInterval < 0 || c.SessionIdle < 0 || c.CallTimeout < 0 || c.PushTimeout < 0 || c.VoteTimeout < 0:
		return fmt.Errorf("keeper config: a duration is negative")
	case c.HeartbeatInterval > lease.For(c.Lease).Beat:
		return fmt.Errorf("keeper config: a heartbeat every %s, want at most %s for a lease of %s", c.HeartbeatInterval, lease.For(c.Lease).Beat, c.Lease)
	case c.LostAfter < 3*c.HeartbeatInterval || c.RemoveAfter < c.LostAfter:
		return fmt.Errorf("keeper config: lost after %s, removed after %s: want at least three heartbeats of %s, and the second not below the first",
			c.LostAfter, c.RemoveAfter, c.HeartbeatInterval)
	}
	if err := errors.Join(ValidateHooks(c.Hooks), drill.ValidateEvery(c.RehearseEvery)); err != nil {
		return fmt.Errorf("keeper config: %w", err)
	}
	if err := lease.For(c.Lease).Validate(); err != nil {
		return fmt.Errorf("keeper config: %w", err)
	}
	return nil
}

// HookSteps are the steps of a switch that hooks may subscribe to.
var HookSteps = []string{
	fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp, fsm.StatePromoting, fsm.StateSwitching,
	fsm.StateRecovering, fsm.StateRepointing, fsm.StateRollingBack,
}

// ValidateHooks refuses hooks that cannot work.
func ValidateHooks(specs []hook.Spec) error {
	if len(specs) > hook.MaxHooks {
		return fmt.Errorf("%d hooks: at most %d", len(specs), hook.MaxHooks)
	}
	var errs []error
	names := map[string]bool{}
	for _, spec := range specs {
		if err := spec.Validate(HookSteps); err != nil {
			errs = append(errs, err)
		} else if names[spec.Name] {
			errs = append(errs, fmt.Errorf("hook %s is there twice: its results could not be told apart", spec.Name))
		}
		names[spec.Name] = true
	}
	return errors.Join(errs...)
}
