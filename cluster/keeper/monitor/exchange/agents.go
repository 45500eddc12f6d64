package exchange

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const defaultAgentPort = 10050

// serveChecks tells an active agent what to collect.
// A temporary error gets no answer, because an agent may take "failed" as the order to stop its checks.
func (s *Server) serveChecks(ctx context.Context, from caller, m *zabbix.Message) (any, error) {
	answer, err := s.answerChecks(ctx, from, m)
	if err == nil {
		return answer, nil
	}
	s.contacts.stranger(api.MonitorKindHost, m.Host, from, err)
	if refused(err) {
		return failure(err), err
	}
	return nil, err
}

func (s *Server) answerChecks(ctx context.Context, from caller, m *zabbix.Message) (*zabbix.Message, error) {
	state, err := s.fresh.await(ctx, 2*s.tick) // an agent waits for 3 seconds by default
	if err != nil {
		return nil, err
	}
	h, err := from.host(state, m.Host)
	if err != nil {
		return nil, cmp.Or(s.register(ctx, state, from, m), err)
	}
	items := slices.DeleteFunc(enabledItems(state, h, false), func(item *fsm.MonitorItem) bool { return item.Type != fsm.ItemActive })
	positions, err := s.logPositions(ctx, items)
	if err != nil {
		return nil, err
	}
	macros := macrosOf(state, h.Name)
	checks := make([]zabbix.Check, len(items))
	for i, item := range items {
		key, err := s.expandKey(item.Key, macros)
		if err != nil {
			return nil, err
		}
		at := positions[item.ID]
		checks[i] = zabbix.Check{Key: key, Delay: item.DelayS, LastLogSize: uint64(at.LastLogSize), MTime: at.MTime}
		if parseVersion(m.Version) >= version44 {
			checks[i].ItemID, checks[i].Delay = item.ID, seconds(item.DelayS)
		}
		if parseVersion(m.Version) >= version70 {
			checks[i].Timeout = timeoutOf(item)
		}
		if key != item.Key {
			checks[i].KeyOrig = item.Key
		}
	}
	data, err := zabbix.Marshal(checks)
	return &zabbix.Message{Response: zabbix.Success, Data: data}, err
}

// register records an agent whose host is unknown. Keepers without any monitoring write nothing.
func (s *Server) register(ctx context.Context, state *fsm.State, from caller, m *zabbix.Message) error {
	if state.MonitorRevision() == 0 || m.Host == "" || checkName(m.Host) != nil || state.MonitorHost(m.Host) != nil {
		return nil
	}
	dropped, err := s.cfg.Cluster.Report(ctx, fsm.MonitorReport{Registrations: []fsm.Registration{
		{Host: m.Host, IP: from.String(), Port: cmp.Or(m.Port, defaultAgentPort), Metadata: m.HostMetadata},
	}})
	s.metrics.skip(skipUnwanted, dropped)
	return err
}

// serveValues stores the values of an agent or a sender. zabbix_sender takes its exit code from the answer's counts.
func (s *Server) serveValues(ctx context.Context, from caller, m *zabbix.Message) (*zabbix.Message, error) {
	began := time.Now()
	b, err := s.takeValues(ctx, from, m)
	if err != nil {
		s.contacts.stranger(kindAddress, from.String(), from, err)
		return failure(err), err
	}
	s.metrics.skip(skipInvalid, m.Bad.Values)
	if b.cause != nil {
		s.contacts.stranger(api.MonitorKindHost, cmp.Or(b.host, m.Host), from, b.cause)
	} else if m.Bad.Values > 0 {
		s.contacts.stranger(kindAddress, from.String(), from, fmt.Errorf("skipped %d records with a missing or unreadable host, key, value or clock", m.Bad.Values))
	}
	processed, total := len(b.values)+b.duplicate, len(m.Values)+m.Bad.Values
	info := fmt.Sprintf("processed: %d; failed: %d; total: %d; seconds spent: %.6f", processed, total-processed, total, time.Since(began).Seconds())
	return &zabbix.Message{Response: zabbix.Success, Info: info}, nil
}

func (s *Server) takeValues(ctx context.Context, from caller, m *zabbix.Message) (batch, error) {
	if err := checkSession(m.Session); err != nil {
		return batch{}, err
	}
	itemType := fsm.ItemTrapper
	if m.Request == zabbix.AgentData {
		itemType = fsm.ItemActive
	}
	return s.store(ctx, session{agent: from.address, host: m.Host, token: m.Session}, m.Values, func(state *fsm.State, v *zabbix.Value) (*fsm.MonitorItem, error) {
		h, err := from.host(state, cmp.Or(v.Host, m.Host))
		if err != nil {
			return nil, err
		}
		return directItem(state, h, v, itemType)
	})
}

// directItem finds a value's item by its key. Agent 2 sends the item's id instead.
func directItem(state *fsm.State, h *fsm.MonitorHost, v *zabbix.Value, itemType int) (*fsm.MonitorItem, error) {
	var item *fsm.MonitorItem
	if v.Key == "" {
		if item = state.MonitorItem(v.ItemID); item == nil || item.Host != h.Name {
			return nil, fmt.Errorf("the host has no item with the id %d", v.ItemID)
		}
	} else if item = state.MonitorItemByKey(h.Name, v.Key); item == nil {
		name, _, hasParameters := strings.Cut(v.Key, "[")
		if hasParameters { // they may hold a password
			return nil, fmt.Errorf("the host has no item %.128q with these parameters", name)
		}
		return nil, fmt.Errorf("the host has no item %.128q", name)
	}
	switch {
	case item.Disabled:
		return nil, fmt.Errorf("item %q is disabled", item.Key)
	case item.Type != itemType:
		return nil, fmt.Errorf("item %q has the type %s, not %s", item.Key, api.MonitorItemTypes.Name(item.Type), api.MonitorItemTypes.Name(itemType))
	}
	return item, nil
}
