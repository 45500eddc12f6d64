package exchange

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// take stores the data of an active or a passive proxy. The caller acknowledges the data only after nil.
func (s *Server) take(ctx context.Context, proxy string, m *zabbix.Message) error {
	v := parseVersion(m.Version)
	s.unserved.note(proxy, v)
	if !v.readable() {
		return v.refusal()
	}
	if err := checkSession(m.Session); err != nil {
		return err
	}
	// The report goes first, so that a full history does not hold back availability and task results.
	dropped, err := s.cfg.Cluster.Report(ctx, reportOf(s.cfg.Cluster.State(), proxy, m))
	if err != nil {
		return fmt.Errorf("record the proxy's report: %w", err)
	}
	s.metrics.skip(skipUnwanted, dropped)
	if err := s.takeHistory(ctx, proxy, m, m.Bad.Total()); err != nil {
		return err
	}
	if len(m.History) > 0 {
		s.backlogs.moved(proxy)
	}
	return nil
}

// takeHistory stores a proxy's values. unreadable counts the records that are missing from m.
func (s *Server) takeHistory(ctx context.Context, proxy string, m *zabbix.Message, unreadable int) error {
	b, err := s.store(ctx, session{proxy: proxy, token: m.Session}, m.History, func(state *fsm.State, v *zabbix.Value) (*fsm.MonitorItem, error) {
		if item := state.MonitorItem(v.ItemID); item != nil && !item.Disabled {
			if h := state.MonitorHost(item.Host); h != nil && h.Proxy == proxy && !h.Disabled {
				return item, nil
			}
		}
		return nil, unwantedItem(v.ItemID)
	})
	if err != nil {
		return err
	}
	s.metrics.skip(skipInvalid, unreadable)
	if b.cause != nil {
		s.contacts.trouble(proxy, caller{}, b.cause)
	} else if unreadable > 0 {
		s.contacts.trouble(proxy, caller{}, fmt.Errorf("skipped unreadable or incomplete records: %d", unreadable))
	}
	return nil
}

type unwantedItem uint64

func (id unwantedItem) Error() string {
	return fmt.Sprintf("skipped values of item %d, which is not in the proxy's current configuration", uint64(id))
}

func reportOf(state *fsm.State, proxy string, m *zabbix.Message) fsm.MonitorReport {
	r := fsm.MonitorReport{Proxy: proxy}
	for _, a := range m.Availability {
		// A 6.0 proxy can repeat "unavailable" without the error that it gave before.
		if h := state.MonitorInterface(a.InterfaceID); h != nil && a.Error == "" && a.Available == zabbix.Unavailable && h.Availability.State == fsm.Unavailable {
			a.Error = h.Availability.Error
		}
		r.Interfaces = append(r.Interfaces, fsm.InterfaceReport{ID: a.InterfaceID, State: a.Available, Error: a.Error})
	}
	for _, a := range m.Registrations {
		r.Registrations = append(r.Registrations, fsm.Registration{Host: a.Host, IP: a.IP, DNS: a.DNS, Port: a.Port, Metadata: a.HostMetadata})
	}
	for _, d := range m.Discovery {
		r.Discoveries = append(r.Discoveries, fsm.Discovery{Rule: d.Rule, Check: d.Check, IP: d.IP, Port: d.Port, DNS: d.DNS, Value: d.Value, Up: d.Status == 0})
	}
	for _, t := range m.Tasks {
		if t.Type == zabbix.TaskResult {
			r.Results = append(r.Results, fsm.MonitorResult{Task: t.ParentID, Failed: t.Status != 0, Output: t.Info})
		}
	}
	return r
}

// itemFinder returns the item of a value, or says why the sender may not write that value.
type itemFinder func(*fsm.State, *zabbix.Value) (*fsm.MonitorItem, error)

// batch is the values of one request, divided into those to store and those to skip.
type batch struct {
	values                       []api.HistoryValue
	lastIDs                      map[session]uint64
	duplicate, unwanted, invalid int
	cause                        error  // why the first unwanted or invalid value was skipped
	host                         string // of that value, if it names one
}

// store makes the new and wanted values durable.
func (s *Server) store(ctx context.Context, from session, values []zabbix.Value, find itemFinder) (batch, error) {
	b := s.sift(s.cfg.Cluster.State(), from, values, find)
	if b.unwanted > 0 { // the sender may have a newer configuration than this keeper
		state, err := s.fresh.read(ctx)
		if err != nil {
			return batch{}, err
		}
		b = s.sift(state, from, values, find)
	}
	if len(b.values) > 0 {
		if err := s.cfg.History.Append(ctx, b.values); err != nil {
			return batch{}, fmt.Errorf("store values: %w", err)
		}
		for of, id := range b.lastIDs {
			s.sessions.advance(of, id)
		}
	}
	s.metrics.values.Add(float64(len(b.values)))
	s.metrics.skip(skipDuplicate, b.duplicate)
	s.metrics.skip(skipUnwanted, b.unwanted)
	s.metrics.skip(skipInvalid, b.invalid)
	return b, nil
}

func (s *Server) sift(state *fsm.State, from session, values []zabbix.Value, find itemFinder) batch {
	conceal := s.concealer(state)
	b := batch{values: make([]api.HistoryValue, 0, len(values)), lastIDs: map[session]uint64{}}
	current, mark := from, s.sessions.mark(from)
	for i := range values {
		v := &values[i]
		if of := from.of(v); of != current {
			current, mark = of, s.sessions.mark(of)
		}
		if v.ID != 0 && v.ID <= mark {
			b.duplicate++
			continue
		}
		item, err := find(state, v)
		if err != nil {
			b.unwanted++
			b.blame(v, err)
			continue
		}
		value, ok := valueOf(item, v)
		if !ok && from.proxy != "" {
			continue // a proxy also reports each check whose value a preprocessing step has discarded
		}
		if value.Unsupported {
			value.Value = conceal(item, value.Value)
		}
		value.Clock, value.NS = s.arrivals.timeOf(v)
		if !ok || !history.Valid(value) {
			b.invalid++
			b.blame(v, fmt.Errorf("skipped a record of %q without a value, or with a clock that is not in Unix seconds", item.Key))
			continue
		}
		b.values = append(b.values, value)
		b.lastIDs[current] = max(b.lastIDs[current], v.ID)
	}
	return b
}

func (b *batch) blame(v *zabbix.Value, cause error) {
	if b.cause == nil {
		b.cause, b.host = cause, v.Host
	}
}
