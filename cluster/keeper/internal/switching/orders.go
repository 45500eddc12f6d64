package switching

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Pauses between two tries of an order, doubling.
const (
	orderPauseMin = 10 * time.Millisecond
	orderPauseMax = 200 * time.Millisecond
)

// retry calls f until f succeeds, the error is final, or ctx ends, and returns the last error. Each attempt gets CallTimeout plus takes.
func (d *driver) retry(ctx context.Context, takes time.Duration, final func(error) bool, f func(ctx context.Context) error) error {
	backoff := wait.Backoff{Min: orderPauseMin, Max: orderPauseMax}
	for {
		attempt, cancel := context.WithTimeout(ctx, d.Times.CallTimeout+takes)
		err := f(attempt)
		cancel()
		if err == nil || final(err) || ctx.Err() != nil {
			return err
		}
		wait.Sleep(ctx, backoff.Next())
	}
}

// stale reports whether the receiver has seen a higher stamp, which makes this order obsolete.
func stale(err error) bool { return errors.Is(err, api.ErrStaleGeneration) }

// meta is the metadata of the orders of a step.
func (d *driver) meta() wire.Meta { return stamped(d.stamp, d.id) }

// orderAgent gives an order to the agent of a datasource.
func (d *driver) orderAgent(ctx context.Context, address, name string, meta wire.Meta, body any) (api.AgentState, error) {
	var state api.AgentState
	if g, _ := d.Env.Store.State().GroupOf(address); g != nil && g.IsMySQL() {
		if beat := d.Presence.Agent(address); beat.Heard && !beat.KnowsFlavor {
			return state, api.Errorf(api.UpgradeFirst, "%s", d.survey.foreign(g, address))
		}
	}
	err := d.Connections.OrderAgent(ctx, address, name, meta, body, &state)
	d.filters.note(address, state)
	return state, err
}

// orderProxy gives an order to a proxy.
func (d *driver) orderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body any) error {
	return d.Connections.OrderProxy(ctx, p, name, meta, body, nil)
}

// everyProxy sends an order to all proxies concurrently, retries until wait ends, and counts the proxies that obeyed. A
// proxy without the host group cannot write to it, and counts as obeying. everyProxy gives up on a proxy that is silent
// for a lease.
func (d *driver) everyProxy(ctx context.Context, s *fsm.Switch, wait time.Duration, give func(ctx context.Context, p *fsm.Proxy) error) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var (
		all  sync.WaitGroup
		mu   sync.Mutex
		errs []error
		done int
	)
	for _, p := range d.Voters.Holders(d.Env.Store.State(), s.Cluster) {
		all.Go(func() {
			ctx, cancel := d.heardProxy(ctx, p)
			defer cancel()
			err := d.retry(ctx, wait, fleet.Refused, func(ctx context.Context) error { return give(ctx, p) })
			if errors.Is(err, api.ErrNoSuchGroup) {
				err = nil
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("proxy %s: %w", p.ID, err))
				return
			}
			done++
		})
	}
	all.Wait()
	return done, errors.Join(errs...)
}

// stamped is the metadata of an order.
func stamped(stamp api.Stamp, switchID string) wire.Meta {
	return wire.Meta{{Key: api.MetaStamp, Value: stamp.String()}, {Key: api.MetaSwitchID, Value: switchID}}
}

// source is a switch's old primary, with its identity at the time of the request.
func source(s *fsm.Switch) api.Datasource {
	return api.Datasource{Address: s.FromAddress, ServerID: s.FromServer}
}

// candidate is source for the new primary.
func candidate(s *fsm.Switch) api.Datasource {
	return api.Datasource{Address: s.ToAddress, ServerID: s.ToServer}
}

// member returns a datasource with its identity. Old primary and candidate keep their identities from the time of the request.
func (d *driver) member(s *fsm.Switch, address string) api.Datasource {
	switch address {
	case s.ToAddress:
		return candidate(s)
	case s.FromAddress:
		return source(s)
	}
	return fleet.Datasource(d.Env.Store.State(), address)
}

// noteOf adds to a step's note who has not obeyed yet.
func noteOf(text string, err error) string {
	if err == nil {
		return text
	}
	return text + "; not yet: " + display.Line(err)
}
