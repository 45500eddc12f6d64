package stage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// rejoinLimit is the time for a former primary to become a replica, including a clone.
	rejoinLimit = 3 * time.Minute
	askEvery    = 50 * time.Millisecond
)

// AnswerChanged is in the error of a transaction whose replay got another answer than the client has.
const AnswerChanged = "not replayed: an answer has changed"

// Unattended are the lines of Config.Switch for many failovers without an operator.
var Unattended = []string{"auto_ack_after: 0s"}

// ByHand are the lines of Config.Switch for a test of what an operator sees and does before a failover or a clone.
var ByHand = []string{"auto_failover: false", "auto_clone: false"}

// HostGroup is the host group as the keepers see it.
func (s *Stage) HostGroup(ctx context.Context) (api.Group, error) {
	out, err := s.Fleet.Ctl(ctx, "-o", "json", "group", "show", Group)
	if err != nil {
		return api.Group{}, err
	}
	var list api.GroupListAnswer
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return api.Group{}, err
	}
	if len(list.Groups) != 1 {
		return api.Group{}, fmt.Errorf("there are %d host groups named %s", len(list.Groups), Group)
	}
	return list.Groups[0], nil
}

// AwaitSuccessor waits until another server has replaced the primary at index old, and returns its index.
func (s *Stage) AwaitSuccessor(ctx context.Context, old int) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	var group api.Group
	err := testkit.Poll(ctx, askEvery, func(context.Context) (err error) {
		if group, err = s.HostGroup(ctx); err == nil && (group.Writable == old || group.OpenSwitch != "") {
			err = fmt.Errorf("no server has replaced %s: %+v", s.Servers[old].Name(), group)
		}
		return err
	})
	return group.Writable, err
}

// Rejoin starts the killed servers, as their services would, and waits until the group is fit for the next failover: all replicas
// are members and have caught up, and the cooldown is over. It returns the primary's index.
func (s *Stage) Rejoin(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, rejoinLimit)
	defer cancel()
	var group api.Group
	var unstarted error
	err := testkit.Poll(ctx, askEvery, func(attempt context.Context) (err error) {
		if unstarted = s.startKilled(ctx); unstarted != nil {
			return nil // no wait helps a server whose crash recovery has failed
		}
		if group, err = s.HostGroup(ctx); err != nil {
			return err
		}
		for i, d := range group.Datasources {
			if i != group.Writable && (d.Replica != api.ReplicaMember || d.Role != "replica" || d.Alarm != "" || !d.ReadOnly) {
				return fmt.Errorf("%s is no replica: %+v", s.Servers[i].Name(), d)
			}
		}
		if group.OpenSwitch != "" || group.CooldownLeftMS > 0 {
			return fmt.Errorf("a switch or its cooldown has not ended: %+v", group)
		}
		return s.Servers[group.Writable].WaitAcknowledgers(attempt, len(s.Servers)-1)
	})
	if err = cmp.Or(unstarted, err); err != nil {
		return 0, err
	}
	return group.Writable, s.CaughtUp(ctx, group.Writable)
}

// RestartServer starts a dead server once its agent agrees, as `zeroagent await-start` does. An agent that hears of a failover
// only during the server's crash recovery would kill it.
func (s *Stage) RestartServer(ctx context.Context, i int) error {
	waiting, cancel := context.WithTimeout(ctx, settle)
	defer cancel()
	if err := testkit.Poll(waiting, askEvery, func(ctx context.Context) error { return s.Agents[i].Probe(ctx, "/startz") }); err != nil {
		return fmt.Errorf("wait until %s may start: %w", s.Servers[i].Name(), err)
	}
	return s.StartServer(ctx, i)
}

// startKilled leaves a server alone that was shut down, because its agent is cloning it.
func (s *Stage) startKilled(ctx context.Context) error {
	for i, server := range s.Servers {
		if server.Running() {
			continue
		}
		end, err := server.Wait(ctx)
		if err == nil && end.Signal == syscall.SIGKILL {
			err = s.RestartServer(ctx, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
