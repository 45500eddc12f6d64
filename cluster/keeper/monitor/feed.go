package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// sample holds the figures of one group, keeper or agent.
type sample struct {
	host   string
	items  []fsm.MonitorItem
	values []string // of the items; "" is unknown
}

func sampleOf[T any](kind, name string, figures []api.Figure[T], view T) sample {
	s := sample{host: api.FigureHost("zero", kind, name)}
	for _, f := range figures {
		s.items = append(s.items, fsm.MonitorItem{Host: s.host, Key: f.Key, Type: fsm.ItemTrapper, ValueType: api.MonitorValueTypes[f.ValueType]})
		s.values = append(s.values, f.Read(view))
	}
	return s
}

// samples reads the fleet's figures. A silent keeper or agent leaves a gap.
func (f *Feature) samples(ctx context.Context) (samples []sample) {
	groups, agents := f.env.Fleet()
	for _, g := range groups {
		samples = append(samples, sampleOf("group", g.Name, api.GroupFigures, g))
	}
	for _, a := range agents {
		if a.Heard() {
			samples = append(samples, sampleOf("agent", a.Address, api.AgentFigures, a))
		}
	}
	keepers, _ := askKeepers[api.NodeStatusAnswer](ctx, f.env, api.NodeStatus)
	for _, k := range keepers {
		samples = append(samples, sampleOf("keeper", k.Name, api.KeeperFigures, k))
	}
	return samples
}

// feeder stores zero's own figures during one term.
type feeder struct {
	*Feature
	full   error  // the last refusal by a full table
	fullAt uint64 // the revision of that refusal
}

// feed stores one round of zero's own figures.
func (f *feeder) feed(ctx context.Context) error {
	var values []api.HistoryValue
	var failure error
	now := f.env.Now()
	for _, s := range f.samples(ctx) {
		if host := f.env.Store.State().MonitorHost(s.host); host != nil && !host.Own {
			failure = cmp.Or(failure, fmt.Errorf("an operator has added a host %s: remove it to free the name", s.host))
			continue
		}
		if err := f.define(ctx, s); err != nil {
			failure = cmp.Or(failure, fmt.Errorf("add host %s: %w", s.host, err))
		}
		state := f.env.Store.State()
		for i, value := range s.values {
			if item := state.MonitorItemByKey(s.host, s.items[i].Key); item != nil && value != "" {
				values = append(values, api.HistoryValue{Item: item.ID, Clock: now.Unix(), NS: int32(now.Nanosecond()), Value: value})
			}
		}
	}
	return errors.Join(failure, f.history.Append(ctx, values))
}

// define adds a sample's host and items if any is missing.
func (f *feeder) define(ctx context.Context, s sample) error {
	state := f.env.Store.State()
	if !slices.ContainsFunc(s.items, func(i fsm.MonitorItem) bool { return state.MonitorItemByKey(s.host, i.Key) == nil }) {
		return nil
	}
	if f.full != nil && f.fullAt == state.MonitorRevision() { // a refused command costs a log entry too
		return f.full
	}
	// Unlike ProposeInTerm, Propose leaves the last free disk space to the switches.
	result, err := f.env.Store.Propose(ctx, fsm.Header{}, &fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: s.host}}, Items: s.items, Own: true, Replace: true})
	_, err = feature.Refused(result, err)
	if result.Code == fsm.CodeRateLimited {
		f.full, f.fullAt = err, state.MonitorRevision()
	}
	return err
}
