package tasks

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func (f *Feature) cloneStart(ctx context.Context, c *rpc.Request[api.CloneStartRequest]) (api.Task, error) {
	state, err := f.decidable(ctx, around(c.Body.Address), func(_ *fsm.State, v view) error {
		_, err := v.closingFor(c.Body.Address, c.Body.HoldWrites).plan(c.Body.Address, c.Body.Donor)
		return err
	})
	if err != nil {
		return api.Task{}, err
	}
	v, err := f.groupIn(state, c.Body.Address)
	if err != nil {
		return api.Task{}, err
	}
	v = v.closingFor(c.Body.Address, c.Body.HoldWrites)
	release := func() {}
	defer func() { release() }()
	return f.start(ctx, c.Raw, v, v.consentFor(c.Body.Address, c.Body.Force, c.Body.DeleteFirst), func() (*fsm.StartTask, error) {
		donor, err := v.plan(c.Body.Address, c.Body.Donor)
		if err != nil {
			return nil, err
		}
		if c.Body.DeleteFirst && !v.servers[c.Body.Address].Tasks.CanDeleteFirst {
			return nil, refused("the agent of %s is too old for --delete-first: upgrade it", c.Body.Address)
		}
		release, err = f.admitClone(c.Body.Address, "", v.closing)
		if err == nil && !v.closing { // a primary whose commits wait may not answer, and the permit asks it again
			err = f.primaryHasAll(ctx, v)
		}
		return v.startTask(fsm.TaskClone, c.Body.Address, donor, c.Caller.ID), err
	})
}

func (f *Feature) backupCreate(ctx context.Context, c *rpc.Request[api.BackupCreateRequest]) (api.Task, error) {
	named := func(state *fsm.State) *fsm.HostGroup {
		g, _ := groupNamed(state, c.Body.HostGroup) // the error is returned below
		return g
	}
	state, err := f.decidable(ctx, named, func(_ *fsm.State, v view) error {
		_, err := v.backupSource(c.Body.Address)
		return err
	})
	if err != nil {
		return api.Task{}, err
	}
	g, err := groupNamed(state, c.Body.HostGroup)
	if err != nil {
		return api.Task{}, err
	}
	v := viewOf(f.env, state, g)
	return f.start(ctx, c.Raw, v, consent{}, func() (*fsm.StartTask, error) {
		address, err := v.backupSource(c.Body.Address)
		return v.startTask(fsm.TaskBackup, address, "", c.Caller.ID), err
	})
}

func (v view) startTask(kind, address, donor, by string) *fsm.StartTask {
	return &fsm.StartTask{Group: v.group.Name, Generation: v.group.Generation, Kind: kind, Address: address, Donor: donor, By: by, Closes: v.closing}
}

// start records an operator's task and orders it. An order that the agent refuses leaves no record.
func (f *Feature) start(ctx context.Context, req *wire.Request, v view, may consent, decide func() (*fsm.StartTask, error)) (api.Task, error) {
	result, err := f.proposeOnce(ctx, req, decide)
	if err != nil {
		return api.Task{}, err
	}
	task, err := f.started(v, result)
	if err != nil {
		return api.Task{}, err
	}
	if task.Reported || !task.Running() {
		return v.show(task), nil
	}
	refusal := f.order(ctx, task, may)
	if refusal != nil {
		if _, err := feature.Refused(f.env.Store.Propose(ctx, fsm.Header{}, &fsm.WithdrawTask{Key: task.Key})); err != nil {
			f.env.Log.Warn("cannot withdraw a refused task, which will count as lost", "id", task.Key.ID, "error", err)
		}
	}
	return v.show(task), refusal
}

// proposeOnce answers a retried request from its session. The guards would refuse the retry because of its own task.
func (f *Feature) proposeOnce(ctx context.Context, req *wire.Request, decide func() (*fsm.StartTask, error)) (fsm.Result, error) {
	h, err := feature.Header(req)
	if err != nil {
		return fsm.Result{}, err
	}
	if result, again := f.env.Store.State().Replied(h.Session, h.Seq); again {
		return feature.Refused(result, nil)
	}
	command, err := decide()
	if err != nil {
		return fsm.Result{}, err
	}
	return f.env.Propose(ctx, req, command)
}

// started returns the row that a StartTask has written.
func (f *Feature) started(v view, result fsm.Result) (*fsm.Task, error) {
	tasks := f.env.Store.State().Tasks(v.group)
	i := slices.IndexFunc(tasks, func(t *fsm.Task) bool { return t.Key.ID == string(result.Data) })
	if i < 0 {
		return nil, refused("the agent refused task %s: try again to see the reason", result.Data)
	}
	return tasks[i], nil
}

// order tells an agent to run a recorded task, and returns the agent's refusal.
// An unknown outcome is no refusal (R9): the agent reports the task, or the task becomes lost.
func (f *Feature) order(ctx context.Context, t *fsm.Task, may consent) error {
	if t.Closes {
		if err := f.awaitClosed(ctx, t); err != nil {
			return err
		}
	}
	name, body := api.BackupDatasource, any(api.BackupDatasourceRequest{ID: t.Key.ID, HostGroup: t.Group})
	if t.Key.Kind == fsm.TaskClone {
		urgent := firstRebuild(f.env.Store.State().Group(t.Group))
		name, body = api.CloneDatasource, api.CloneDatasourceRequest{ID: t.Key.ID, HostGroup: t.Group, Donor: f.peer(t.Donor), Force: may.force, DeleteFirst: may.deleteFirst, Urgent: urgent}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := f.env.Agents.Order(ctx, t.Key.Address, name, body, nil)
	f.env.Log.Info("task ordered", "kind", t.Key.Kind, "datasource", t.Key.Address, "id", t.Key.ID, "donor", t.Donor, "force", may.force, "by", t.By, "error", err)
	code, msg := api.CodeOf(err)
	switch code {
	case api.OK, api.OutcomeUnknown, api.Deadline, api.Cancelled:
		return nil
	case api.NotEmpty, api.TaskInProgress, api.SwitchInProgress:
	default:
		code = api.TaskRefused // a client would take codes such as NotLeader for this keeper's own
	}
	return api.Errorf(code, "the agent of %s did not start the %s: %s", t.Key.Address, t.Key.Kind, msg)
}

func (f *Feature) peer(address string) api.Peer {
	peer := api.Peer{Address: address}
	if row := f.env.Store.State().Agent(address); row != nil {
		peer.Listen = row.Listen
	}
	return peer
}
