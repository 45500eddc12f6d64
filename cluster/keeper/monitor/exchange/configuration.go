package exchange

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Numbers in Zabbix's tables.
const (
	mainInterface   = 1
	agentInterface  = 1
	macroText       = 0
	macroSecret     = 1
	discoveredHosts = 5 // the default group, to which the table config must refer
)

const (
	stepsPerItem     = 16 // spaces the ids of preprocessing steps
	positionsPerCall = 1000
)

// configuration returns a proxy's tables. The state must be fresh, because the proxy deletes every row that is missing.
func (s *Server) configuration(ctx context.Context, state *fsm.State, p *fsm.MonitorProxy, v version) (json.RawMessage, error) {
	if !v.configurable() {
		return nil, v.refusal()
	}
	if err := s.building.acquire(ctx); err != nil {
		return nil, fmt.Errorf("wait for other proxies' configurations: %w", err)
	}
	defer s.building.release()
	commands := s.cfg.AllowCommands && p.Commands
	hosts := slices.DeleteFunc(state.MonitorHostsOf(p.Name), func(h *fsm.MonitorHost) bool { return h.Disabled })
	var items []*fsm.MonitorItem
	for _, h := range hosts {
		items = append(items, enabledItems(state, h, commands)...)
	}
	positions, err := s.logPositions(ctx, items)
	if err != nil {
		return nil, err
	}

	t := newTables(v)
	if v == version70 {
		t["config"].add(1)
	} else {
		t["hstgrp"].add(discoveredHosts)
		t["config"].add(1, discoveredHosts)
	}
	t["config_autoreg_tls"].add(1, "", "")
	macros := state.MonitorMacros("")
	for _, h := range hosts {
		t.addHost(h)
		macros = append(macros, state.MonitorMacros(h.Name)...)
	}
	for _, m := range macros {
		value, err := s.macroValue(m)
		if err != nil {
			return nil, err // the proxy keeps its configuration instead of trying a wrong password
		}
		t.addMacro(state, m, value)
	}
	for _, item := range items {
		t.addItem(state.MonitorHost(item.Host), item, positions[item.ID])
	}
	for _, r := range state.MonitorRules() {
		if r.Proxy == p.Name {
			t.addRule(r, commands)
		}
	}
	return t.encode(v), nil
}

func enabledItems(state *fsm.State, h *fsm.MonitorHost, commands bool) []*fsm.MonitorItem {
	return slices.DeleteFunc(state.MonitorItems(h.Name), func(item *fsm.MonitorItem) bool {
		return item.Disabled || fsm.RunsCommand(item.Key) && !commands
	})
}

// logPositions returns where the log items continue. Without a position, a restarted agent sends its whole log again.
func (s *Server) logPositions(ctx context.Context, items []*fsm.MonitorItem) (map[uint64]api.HistoryLog, error) {
	var logs []uint64
	for _, item := range items {
		switch name, _, _ := strings.Cut(item.Key, "["); strings.TrimSuffix(name, ".count") {
		case "log", "logrt", "eventlog":
			logs = append(logs, item.ID)
		}
	}
	all := make(map[uint64]api.HistoryLog)
	for ids := range slices.Chunk(logs, positionsPerCall) {
		positions, err := s.cfg.History.Positions(ctx, ids)
		if err != nil {
			return nil, fmt.Errorf("read the positions of log items: %w", err)
		}
		maps.Copy(all, positions)
	}
	return all, nil
}

func (all tables) addHost(h *fsm.MonitorHost) {
	all["hosts"].add(h.ID, h.Name, h.Name)
	name, port, err := net.SplitHostPort(h.Address)
	if err != nil {
		return // the host has no interface
	}
	useIP, ip, dns := 0, "", name
	if net.ParseIP(name) != nil {
		useIP, ip, dns = 1, name, ""
	}
	// The proxy reports an availability again if it differs from this row.
	all["interface"].add(h.InterfaceID, h.ID, mainInterface, agentInterface, useIP, ip, dns, port, h.Availability.State)
}

func (all tables) addMacro(state *fsm.State, m *fsm.MonitorMacro, value string) {
	kind := macroText
	if m.Secret != "" {
		kind = macroSecret
	}
	if m.Host == "" {
		all["globalmacro"].add(m.ID, m.Name, value, kind)
	} else {
		all["hostmacro"].add(m.ID, state.MonitorHost(m.Host).ID, m.Name, value, kind)
	}
}

func (all tables) addItem(h *fsm.MonitorHost, item *fsm.MonitorItem, position api.HistoryLog) {
	var interfaceID any
	if h.Address != "" && (item.Type == fsm.ItemAgent || item.Type == fsm.ItemSimple) {
		interfaceID = h.InterfaceID
	}
	delay, senders := seconds(item.DelayS), ""
	if item.Type == fsm.ItemTrapper {
		delay, senders = "0", strings.Join(h.Allow, ",")
	}
	all["items"].add(item.ID, item.Type, h.ID, item.Key, delay, item.ValueType, senders, interfaceID, timeoutOf(item)) // only 7.0 takes the timeout
	all["item_rtdata"].add(item.ID, max(0, position.LastLogSize), int32(position.MTime))                               // a proxy ignores an item without this row
	for i, step := range item.Steps {
		all["item_preproc"].add(item.ID*stepsPerItem+uint64(i), item.ID, i+1, step.Type, step.Params)
	}
}

func (all tables) addRule(r *fsm.MonitorRule, commands bool) {
	all["drules"].add(r.ID, r.Name, r.Range, seconds(r.DelayS))
	for _, c := range r.Checks {
		if commands || !fsm.RunsCommand(c.Key) {
			all["dchecks"].add(c.ID, r.ID, c.Type, c.Key, cmp.Or(c.Ports, "0"))
		}
	}
}

// timeoutOf is empty for an item without its own timeout.
func timeoutOf(item *fsm.MonitorItem) string {
	if item.TimeoutS == 0 {
		return ""
	}
	return seconds(item.TimeoutS)
}

func seconds(n int) string { return strconv.Itoa(n) + "s" }
