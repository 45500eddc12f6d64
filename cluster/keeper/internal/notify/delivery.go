package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	pingEvery    = time.Minute
	messageLife  = 24 * time.Hour
	failingAfter = 3 // failures in a row
)

var retries = wait.Backoff{Min: time.Second, Max: time.Minute}

// serve delivers a receiver's messages or pings.
func (m *Messenger) serve(ctx context.Context, term uint64, to target) {
	defer m.failing.Delete(to.Secret)
	failures, idle := 0, lookEvery/2
	if to.Kind == api.ReceiverPing {
		idle = pingEvery
	}
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		sent, err := m.deliver(ctx, term, to, failures)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && sent && to.Kind != api.ReceiverPing: // the next message may wait already
			failures, pause = 0, 0
		case err == nil:
			failures, pause = 0, idle
		default:
			pause = retries.At(failures)
			failures++
		}
		if failures == failingAfter {
			m.Env.Log.Warn("a receiver fails, and is tried again", "receiver", to.Name, "error", err)
		}
		if failures >= failingAfter {
			m.failing.Store(to.Secret, err)
		} else if sent {
			m.failing.Delete(to.Secret)
		}
	}
}

// deliver sends a ping, or a message if one waits. After a failure it turns to the next incident, so that none blocks the others.
func (m *Messenger) deliver(ctx context.Context, term uint64, to target, failures int) (sent bool, _ error) {
	state := m.Env.Store.State()
	waiting, sealed := waitingFor(state, to), fsm.SecretNamed(state, to.Secret)
	if sealed != nil && to.Kind != api.ReceiverPing && len(waiting) == 0 {
		return false, nil
	}
	r, err := m.address(to, sealed)
	if err != nil {
		return false, err
	}
	if _, err := m.Env.Store.Linearizable(ctx); err != nil {
		return false, fmt.Errorf("the leader has no majority: %w", err)
	}
	var message receiver.Message
	if to.Kind == api.ReceiverPing {
		err := m.send(ctx, r, message)
		return err == nil, err
	}
	next := waiting[failures%len(waiting)]
	if err := json.Unmarshal(next.Content, &message); err != nil {
		return false, fmt.Errorf("message %d cannot be read: %w", next.Number, err)
	}
	if err := m.send(ctx, r, message); err != nil {
		return false, err
	}
	for { // only the record is repeated, until the term ends
		err := propose.InTerm(ctx, m.Env, term, &fsm.SettleMessage{Number: next.Number, Receiver: to.id()})
		if err == nil || !wait.Sleep(ctx, retries.Min) {
			return true, err
		}
	}
}

// waitingFor returns the oldest message of each incident that a receiver lacks. The incidents about one group's availability count
// as one, or the end of the last outage could arrive after the start of the next.
func waitingFor(state *fsm.State, to target) (list []*fsm.Message) {
	messages := fsm.Messages(state)
	if len(messages) == 0 {
		return nil
	}
	shared, taken := map[string]string{}, map[string]bool{}
	for _, row := range fsm.Incidents(state) {
		if isAvailability(row) {
			shared[row.ID] = groupKey + row.Group
		}
	}
	for _, message := range messages {
		queue := cmp.Or(shared[message.Incident], message.Incident)
		if !taken[queue] && slices.Contains(message.To, to.id()) {
			taken[queue] = true
			list = append(list, message)
		}
	}
	return list
}

// Findings reports the receivers that fail.
func (m *Messenger) Findings(state *fsm.State) (list []api.Finding) {
	for _, to := range m.targets(state) {
		if err, fails := m.failing.Load(to.Secret); fails {
			f := finding.ReceiverFailing.About(to.Name, "receiver %s gets no messages from keeper %s: %v", to.Name, m.Env.Name(), err)
			list = append(list, f.With(finding.Zeroctl("notify", "test", to.Name, "--cluster", to.Cluster)))
		}
	}
	return list
}

// Untold says why nobody would hear of a cluster's incidents, or returns "".
func (m *Messenger) Untold(state *fsm.State, cluster string) string {
	why := "no receiver"
	for _, r := range m.configured.receivers(state.LiveConfig(cluster)) {
		if r.Kind == api.ReceiverPing {
			continue
		}
		if fsm.Suspended(state) {
			return string(finding.SiteSuspended)
		}
		if _, fails := m.failing.Load(r.Secret); !fails {
			return ""
		}
		why = string(finding.ReceiverFailing)
	}
	return why
}
