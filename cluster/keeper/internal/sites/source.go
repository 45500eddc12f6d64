package sites

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/sitekey"
	"github.com/zerokeeper/zero/cluster/keeper/internal/suspension"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

const (
	orderTime   = 3 * time.Second
	inspectTime = 20 * time.Second
	surveyTime  = 55 * time.Second // zeroctl waits for a minute
)

// Source returns where a group replicates from while it is a standby, with the password.
func (s *Sites) Source(state *fsm.State, g *fsm.HostGroup) (site.Source, error) {
	source := sourceOf(g.Name, g.Site)
	if len(source.Addresses) == 0 {
		return source, refused("host group %s has no source: name one with `zeroctl site follow`", g.Name)
	}
	return s.withPassword(state, g, source)
}

func sourceOf(group string, record fsm.Site) site.Source {
	if !record.Paired() {
		return outsideOf(record)
	}
	return site.Source{Addresses: listed(record.Peer.Addresses.Proxies), User: site.User(group), CA: record.Peer.CA, Revision: record.Revision}
}

func outsideOf(record fsm.Site) site.Source {
	o := record.Outside
	return site.Source{Addresses: listed(o.Addresses), User: o.User, CA: o.CA, Outside: true, Revision: record.Revision}
}

func (s *Sites) withPassword(state *fsm.State, g *fsm.HostGroup, source site.Source) (site.Source, error) {
	if err := suspension.Refuse(state, "logs in to no source"); err != nil {
		return source, err
	}
	name := site.PasswordSecret(g.Name)
	if source.Outside {
		name = sitekey.OutsideSecret(g.Name)
	}
	password, err := s.Secrets.Read(state, name)
	source.Password = password.Value
	return source, err
}

// forAgents returns the source that a primary would follow as soon as it is a standby's. So it is none for data that may need a
// copy first, and never the outside source that a main site has left, or that still catches up with it.
func forAgents(g *fsm.HostGroup) site.Source {
	if g.AwaitsCopy() || g.Site.Role == fsm.SiteFrozen || !g.Site.Paired() && (g.Site.Writes() || g.Site.Yielded) {
		return site.Source{}
	}
	return sourceOf(g.Name, g.Site)
}

// deliver sends the source to each agent whose heartbeat names another.
func (s *Sites) deliver(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (_ time.Duration, err error) {
	order := site.SourceOrder{HostGroup: g.Name, Source: forAgents(g)}
	digest := order.Source.Digest()
	var behind []int
	for i, address := range g.Datasources {
		if beat := s.Presence.Agent(address); beat.Fresh() && beat.Site != nil && beat.Site.Source != digest {
			behind = append(behind, i)
		}
	}
	if len(behind) == 0 || g.IsFrozen() {
		s.remember(g.Name, func(m *memory) { m.undelivered = "" })
		return 2 * lookEvery, nil
	}
	if _, proven, err := s.current(ctx, g.Name); err != nil || forAgents(proven).Digest() != digest {
		return lookEvery, err
	}
	if digest != "" {
		order.Source, err = s.withPassword(state, g, order.Source)
	}
	if err != nil {
		s.remember(g.Name, func(m *memory) { m.undelivered = words(err) })
		return time.Second, err
	}
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	failures := make([]error, len(g.Datasources))
	var orders sync.WaitGroup
	for _, i := range behind {
		orders.Go(func() {
			if err := s.Connections.OrderAgent(ctx, g.Datasources[i], api.SiteSetSource, nil, order, nil); err != nil {
				failures[i] = fmt.Errorf("the agent of %s does not take the source: %w", g.Datasources[i], err)
			}
		})
	}
	orders.Wait()
	s.remember(g.Name, func(m *memory) { m.undelivered = words(failures[g.Writable]) })
	return 5 * lookEvery, errors.Join(failures...)
}

// inspect has the primary's agent log in to a source. The code NotReady means that the source does not answer.
func (s *Sites) inspect(ctx context.Context, g *fsm.HostGroup, source site.Source, order site.InspectOrder) (found site.Inspection, _ error) {
	order.SourceOrder = site.SourceOrder{HostGroup: g.Name, Source: source}
	limit := inspectTime
	if order.Survey != nil {
		limit = surveyTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := s.Connections.OrderAgent(ctx, g.Primary(), api.SiteInspectSource, nil, order, &found)
	return found, err
}

func (s *Sites) orderPrimary(ctx context.Context, g *fsm.HostGroup, name string, order, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, inspectTime)
	defer cancel()
	return s.Connections.OrderAgent(ctx, g.Primary(), name, nil, order, answer)
}

// uninspected is an operator's answer after a failed inspection. zeroctl would repeat the request for the original codes.
func uninspected(g *fsm.HostGroup, err error) error {
	return api.Errorf(api.Conflict, "the agent of %s cannot inspect the source: %s", g.Primary(), words(err))
}
