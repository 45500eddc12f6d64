package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
)

// targetsPerCheck keeps the answer below what a node holds for one tunnel.
const targetsPerCheck = 32

// targetChecks holds the transfers about whose targets a login's client has not been asked yet.
type targetChecks struct {
	answered bool // the client knows the request

	mu      sync.Mutex
	queued  map[string]struct{} // ids
	running bool
}

// add queues those transfers that end at the client.
func (c *targetChecks) add(clientID string, transfers ...*api.Transfer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range transfers {
		if t.TargetClientID != clientID {
			continue
		}
		if c.queued == nil {
			c.queued = map[string]struct{}{}
		}
		c.queued[t.ID] = struct{}{}
	}
}

// begin reports whether the caller must run checkTargets.
func (c *targetChecks) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running || len(c.queued) == 0 {
		return false
	}
	c.running = true
	return true
}

// next returns the transfers for one request. The run ends when it returns none.
func (c *targetChecks) next() (ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.queued {
		delete(c.queued, id)
		if ids = append(ids, id); len(ids) == targetsPerCheck {
			break
		}
	}
	if c.running = ids != nil; !c.running {
		c.queued = nil
	}
	return ids
}

// checkTargets asks the client about the queued transfers, and notes the answers for the leader.
func (l *login) checkTargets() {
	for ids := l.checks.next(); ids != nil; ids = l.checks.next() {
		for err := l.check(ids); err != nil; err = l.check(ids) {
			if !wait.Sleep(l.ctx, time.Second) {
				return
			}
			l.node.log.Debug("a client will be asked about its targets again", "client", l.ClientID, "error", err)
		}
	}
}

func (l *login) check(ids []string) error {
	var transfers []*api.Transfer
	var asked, forbidden tunnel.Targets
	for _, id := range ids {
		if t := l.node.dir.Transfer(id); t != nil && t.TargetClientID == l.ClientID {
			transfers, asked.Addresses = append(transfers, t), append(asked.Addresses, t.TargetAddr)
		}
	}
	if l.checks.answered && len(transfers) > 0 {
		ctx, cancel := context.WithTimeout(l.ctx, 2*writeTimeout)
		defer cancel()
		if err := l.ready(ctx); err != nil {
			return err
		}
		if err := rpc.Call(ctx, l.inv.Call, tunnel.TargetCheck, nil, asked, &forbidden); err != nil {
			return err
		}
	}
	for _, t := range transfers {
		state := api.TargetState{Transfer: t.ID, Created: t.Index, Epoch: l.epoch, Forbidden: slices.Contains(forbidden.Addresses, t.TargetAddr)}
		l.node.listeners.setTarget(l.node.dir, state)
	}
	return nil
}
