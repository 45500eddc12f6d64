package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// progressEvery is the time between two lines about a long clone.
const progressEvery = 30 * time.Second

// replicate waits until a server of the host's group follows the primary, and acknowledges if it should. An empty one gets a clone first.
func (h *host) replicate(ctx context.Context, address string, empty bool) error {
	if empty {
		v, err := h.fleet.view(ctx)
		if err != nil || awaitsArming(v.group(h.Group)) { // a donor needs its agent
			return err
		}
		if err := h.clone(ctx, address); err != nil {
			return err
		}
	}
	return await(ctx, copyPatience, func() error { // a long copy leaves much to catch up
		err := h.fleet.until(ctx, patience, func(v view) error { return follows(v.group(h.Group), address) })
		if !errors.Is(err, errCatchingUp) {
			return finalUnless(err)
		}
		h.Say("      %v", err)
		return err
	})
}

var errCatchingUp = errors.New("it is catching up")

// follows says what a server still lacks as a replica.
func follows(g api.Group, address string) error {
	m := serverOf(g, address)
	applies := m.Role == roleReplica && m.LagMS != nil
	switch {
	case address == g.Primary, m.Replica == api.ReplicaMember && g.Degraded == nil, applies && (m.Apart != "" || awaitsArming(g)):
		return nil
	case applies && *m.LagMS > newsTime.Milliseconds():
		return fmt.Errorf("%s is %d s behind: %w", address, *m.LagMS/1000, errCatchingUp)
	}
	return fmt.Errorf("%s does not acknowledge the primary's writes (%s): see `zeroctl status`", address, cmp.Or(m.Alarm, "its agent has no alarm"))
}

// clone fills a server that does not replicate, or follows the clone of an interrupted run. It never forces, so the agent refuses a server with data.
func (h *host) clone(ctx context.Context, address string) error {
	var task api.Task
	h.awaitSettings(ctx, address)
	err := await(ctx, copyPatience, func() error { // a group runs one clone at a time
		return finalUnless(await(ctx, patience, func() (err error) {
			task, err = h.startClone(ctx, address)
			return finalUnless(err, api.TaskRefused, api.NotWritable) // new agents have not reported everything yet
		}), api.TaskInProgress)
	})
	if err != nil || task.ID == "" {
		return err
	}
	said := time.Now()
	return await(ctx, copyPatience, func() error {
		now, err := h.newestClone(ctx, address, task.ID)
		switch {
		case err != nil:
			return final{err}
		case now.State == api.TaskDone:
			return nil
		case now.State != api.TaskRunning:
			return final{fmt.Errorf("the clone into %s ended as %s in the phase %s: %s", address, now.State, now.Phase, now.Error)}
		case time.Since(said) >= progressEvery:
			said = time.Now()
			h.Say("      %s: %d of about %d MiB from %s", now.Phase, now.Bytes>>20, now.Total>>20, now.Donor)
		}
		return fmt.Errorf("the clone into %s goes on: see `zeroctl clone status`", address)
	})
}

// settingsPatience bounds the wait of a clone for its recipient's settings.
const settingsPatience = 20 * time.Second

// awaitSettings gives a new server the time to take its group's settings, because MySQL clones only between equal character sets.
func (h *host) awaitSettings(ctx context.Context, address string) {
	if h.Server.Found.Flavor() != mysql.MySQL {
		return
	}
	err := await(ctx, settingsPatience, func() error {
		var now api.SettingsAnswer
		if err := h.fleet.read(ctx, api.SettingsShow, api.SettingsRequest{HostGroup: h.Group}, &now); err != nil {
			return final{err}
		}
		settled := func(s api.ServerSettings) bool { return s.Address == address && (s.Done || s.Problem != "") }
		if len(now.Values) > 0 && !slices.ContainsFunc(now.Servers, settled) {
			return errors.New("its agent has not applied them")
		}
		return nil
	})
	if err != nil {
		h.Say("      the clone begins although %s may lack the group's settings: %v", address, err)
	}
}

// startClone returns the running clone, or no task if the server needs none.
func (h *host) startClone(ctx context.Context, address string) (api.Task, error) {
	last, err := h.newestClone(ctx, address, "")
	if err != nil || last.State == api.TaskRunning {
		return last, err
	}
	var task api.Task
	v, err := h.fleet.view(ctx)
	if err != nil || v.agent(address).Role == roleReplica || v.group(h.Group).Primary == address {
		return task, err
	}
	err = h.fleet.write(ctx, api.CloneStart, api.CloneStartRequest{Address: address}, &task)
	return task, err
}

func (h *host) newestClone(ctx context.Context, address, id string) (api.Task, error) {
	var list api.TaskListAnswer
	if err := h.fleet.read(ctx, api.TaskList, api.TaskListRequest{Kind: api.TaskClone, Address: address, ID: id}, &list); err != nil || len(list.Tasks) == 0 {
		return api.Task{}, err
	}
	return list.Tasks[0], nil
}
