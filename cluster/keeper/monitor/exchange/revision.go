package exchange

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// update answers a 7.0 proxy that has a revision: with an empty message if that is current, and otherwise with all tables.
func (s *Server) update(ctx context.Context, state *fsm.State, p *fsm.MonitorProxy, has *uint64) (*zabbix.Message, error) {
	// The revision is taken first. If a secret changes before the tables are made, the next request corrects the proxy.
	revision, err := s.revision(state, p)
	if err != nil {
		return nil, err
	}
	if has != nil && *has == revision {
		return new(zabbix.Message), nil
	}
	tables, err := s.configuration(ctx, state, p, version70)
	if err != nil {
		return nil, err
	}
	return &zabbix.Message{FullSync: 1, Data: tables, ConfigRevision: &revision}, nil
}

// revision is a hash of all that decides a proxy's tables, so every keeper gives the same number and none stores it.
// It reads no items. Log positions are left out, because a proxy takes them only for a new item. A revision is never 0.
func (s *Server) revision(state *fsm.State, p *fsm.MonitorProxy) (uint64, error) {
	sum := sha256.New()
	fmt.Fprintln(sum, schema70, state.ClusterID(), state.Epoch(), state.MonitorRevision(), p.Name, s.cfg.AllowCommands)
	macros := state.MonitorMacros("")
	for _, h := range state.MonitorHostsOf(p.Name) {
		if !h.Disabled {
			sum.Write([]byte{byte(h.Availability.State)})
			macros = append(macros, state.MonitorMacros(h.Name)...)
		}
	}
	for _, m := range macros {
		if m.Secret == "" {
			continue
		}
		value, err := s.macroValue(m)
		if err != nil {
			return 0, err
		}
		fmt.Fprintf(sum, "%q", value)
	}
	return binary.BigEndian.Uint64(sum.Sum(nil))>>1 | 1, nil
}

// offerUpdate asks a passive 7.0 proxy for its revision, sends the update on the same connection, and returns the proxy's verdict.
func (s *Server) offerUpdate(ctx context.Context, l *link, state *fsm.State, p *fsm.MonitorProxy) (*zabbix.Message, error) {
	has, err := ask(l, &zabbix.Message{Request: zabbix.ProxyConfig})
	if err != nil {
		return nil, err
	}
	if parseVersion(has.Version) != version70 || has.ConfigRevision == nil {
		return nil, errors.New("the proxy did not answer as version 7.0")
	}
	update, err := s.update(ctx, state, p, has.ConfigRevision)
	if err != nil {
		return nil, err
	}
	l.release()
	return ask(l, update)
}
