package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// target is a receiver of one cluster.
type target struct {
	Cluster string `json:"cluster"`
	conf.Receiver
}

func (t target) id() string { return t.Cluster + "/" + t.Name }

// takes reports whether the receiver gets messages of a level.
func (t target) takes(l level) bool {
	return t.Kind != api.ReceiverPing && (t.Kind != api.ReceiverPagerDuty || l >= urgent)
}

// configured parses each live configuration once.
type configured struct{ clusters sync.Map }

func (c *configured) receivers(live *fsm.Config) []conf.Receiver {
	type entry struct {
		digest string
		list   []conf.Receiver
	}
	if live == nil {
		return nil
	}
	cached, _ := c.clusters.Load(live.Cluster)
	e, ok := cached.(entry)
	if ok && e.digest == live.Digest {
		return e.list
	}
	e.digest = live.Digest
	if parsed, err := conf.Parse(live.Content, conf.Options{Dev: true}); err == nil { // otherwise the last readable list stays
		e.list = parsed.Notify
	}
	c.clusters.Store(live.Cluster, e)
	return e.list
}

// targets lists the receivers of all clusters.
func (m *Messenger) targets(state *fsm.State) (list []target) {
	var clusters []string
	for _, g := range state.Groups() {
		if slices.Contains(clusters, g.Cluster) {
			continue
		}
		clusters = append(clusters, g.Cluster)
		for _, r := range m.configured.receivers(state.LiveConfig(g.Cluster)) {
			list = append(list, target{g.Cluster, r})
		}
	}
	return list
}

// address opens a receiver's secret, which is nil if it was deleted.
func (m *Messenger) address(to target, sealed *fsm.Secret) (r api.Receiver, _ error) {
	if sealed == nil {
		return r, fmt.Errorf("the keepers have no secret %s", to.Secret)
	}
	value, err := m.Unseal(sealed)
	if err != nil {
		return r, err
	}
	if json.Unmarshal([]byte(value), &r) != nil || r.Kind != to.Kind { // the decoder's error may quote the secret
		return r, fmt.Errorf("the secret %s has no address of the kind %s", to.Secret, to.Kind)
	}
	return r, nil
}

// senders runs one goroutine for each receiver.
type senders struct {
	running map[target]context.CancelFunc
	all     sync.WaitGroup
}

// keep starts the goroutines of new receivers, and cancels those of former ones.
func (s *senders) keep(ctx context.Context, targets []target, run func(context.Context, target)) {
	if s.running == nil {
		s.running = map[target]context.CancelFunc{}
	}
	for to, cancel := range s.running {
		if !slices.Contains(targets, to) {
			cancel()
			delete(s.running, to)
		}
	}
	for _, to := range targets {
		if s.running[to] == nil {
			own, cancel := context.WithCancel(ctx)
			s.running[to] = cancel
			s.all.Go(func() { run(own, to) })
		}
	}
}

func (s *senders) stop() {
	for _, cancel := range s.running {
		cancel()
	}
	clear(s.running)
	s.all.Wait()
}
