package tasks

import (
	"cmp"

	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// refused returns the error after which an agent gives up and discards its copy. Temporary conditions need other codes.
func refused(format string, args ...any) error { return api.Errorf(api.TaskRefused, format, args...) }

// settled fails while the group's primary is in question.
func (v view) settled() error { return stops.Settled(v.group, stops.Lookup) }

// admit lets a job take its server if guard accepts the newest view. Other commands see the job until release.
func (f *Feature) admit(job stops.Job, guard func(*fsm.State, view) error) (release func(), err error) {
	return stops.Admit(f.env.Agents, job, func() error {
		state := f.env.Store.State()
		v, err := f.groupIn(state, job.Address)
		if err != nil {
			return err
		}
		return guard(state, v)
	})
}

// admitClone is admit for a planned clone. id is empty until the clone is recorded.
func (f *Feature) admitClone(address, id string, closing bool) (release func(), err error) {
	return f.admit(stops.Job{Work: stops.Clone, Address: address, ID: id}, func(_ *fsm.State, v view) error {
		v.closing = closing
		return v.mayBegin(address)
	})
}

func (v view) rewinding() error {
	return refused("%s %s of host group %s is %s: try again afterwards", v.group.Rewind.Target.Noun(), v.group.Rewind.ID, v.group.Name, v.group.Rewind.State)
}

// mayReplace checks that a server's data may be replaced. No option overrides these checks. R27 needs the primary's answer, so
// primaryHasAll checks it.
func (v view) mayReplace(address string) error {
	if err := stops.Settled(v.group, stops.Clone); err != nil {
		return err
	}
	switch p := v.servers[v.primary()]; {
	case address == v.primary():
		return refused("%s is the primary of host group %s: switch to another server first", address, v.group.Name)
	case v.servers[address].apart == fsm.ApartHandsOff:
		return refused("%s is in maintenance mode: run `zeroctl group hands-off %s %s off` first", address, v.group.Name, address)
	case !p.alive() && v.group.Alone() && v.group.History.Abandons(address):
		return api.Errorf(api.NotWritable, "the primary %s does not answer: repair it, or if it is lost, repeat the in-place PITR with `--on %s`", v.primary(), address)
	case !p.alive() || !v.primaryOpen() && !v.group.Rewind.Closed && !v.closedFor(address): // a rewound primary opens after the first clone
		return api.Errorf(api.NotWritable, "the primary %s is not known to be alive and writable (%s), so %s may have the last copy of a write: repair the primary or fail over first",
			v.primary(), cmp.Or(p.trouble(), "it is read-only"), address)
	case !v.servers[address].fresh:
		return refused("the agent of %s is silent: start the agent", address)
	}
	return nil
}

// mayBegin adds the guards that keep the rest of the group serving during a clone.
func (v view) mayBegin(address string) error {
	if err := v.mayReplace(address); err != nil {
		return err
	}
	group := v.stops()
	cost := group.Cost(address)
	if err := group.Obstacle(stops.Clone, address); err != nil {
		return cost.Explain(err)
	}
	if cost.Level == stops.Writes && !v.closing && !v.closedFor(address) {
		return refused("%s: add or repair another replica, accept the pause with --hold-writes, or run `zeroctl group write-alone`", cost.Text)
	}
	return nil
}

func (v view) oneAtATime(recipient string) error {
	return api.Errorf(api.TaskInProgress, "a clone of %s is running, and host group %s runs one at a time: see `zeroctl clone status`", recipient, v.group.Name)
}

// maySwap checks a finished copy. task is nil if the clone is not recorded yet.
func (v view) maySwap(address string, task *fsm.Task, switches []*fsm.Switch) error {
	if !v.servers[address].fresh {
		return api.Errorf(api.Busy, "this leader has no heartbeat of %s yet", address)
	}
	if err := v.mayReplace(address); err != nil || task == nil {
		return err
	}
	if task.Committed < v.group.History.Rewound { // R31
		return refused("an in-place PITR ran during the clone, so the copy belongs to the old history: clone again")
	}
	for _, s := range switches {
		if s.Group == v.group.Name && s.Kind == fsm.KindFailover && s.Generation > task.Committed && s.State != fsm.StateRolledBack {
			return refused("failover %s happened during the clone, so the copy may have transactions that the new primary lacks: clone again", s.ID)
		}
	}
	if task.Auto {
		return v.automatic(address)
	}
	return nil
}

// plan checks a clone that the keepers would order, and returns the donor. An empty donor is chosen.
func (v view) plan(address, donor string) (string, error) {
	var own error
	switch {
	case v.running(address, api.TaskClone) != "":
		own = v.oneAtATime(address)
	case !v.servers[address].Tasks.CanClone:
		own = refused("the agent of %s is not set up for clones: see docs/by-hand/operate.md#features-without-setup", address)
	case v.awaitsPasswords(address):
		own = api.Errorf(api.NotReady, "the agent of %s does not have the group's rotated passwords yet: try again", address)
	}
	if err := cmp.Or(v.mayBegin(address), own); err != nil {
		return "", err
	}
	return v.donor(address, donor)
}

// awaitsPasswords reports whether the leader is about to send the passwords without which a copy could not replicate.
func (v view) awaitsPasswords(address string) bool {
	s := v.servers[address]
	return s.alive() && s.Passwords.Source.Managed() && s.Passwords.Generation < v.servers[v.primary()].Passwords.Generation
}

// mayCancel refuses to leave a server without data whose operator expects clones to keep the old data.
func (v view) mayCancel(clone *fsm.Task) error {
	if why := v.show(clone).InPlace; why != "" {
		return refused("a cancel would leave %s without data, because this clone deletes the old data first (%s): add --force", clone.Key.Address, why)
	}
	return nil
}
