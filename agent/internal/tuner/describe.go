package tuner

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// describe adds the running values to a report.
func (m *memory) describe(ctx context.Context, h *host, report *api.SettingsReport) error {
	report.MayTrust = h.mayTrust()
	for _, name := range tuning.Names(h.flavor) {
		v, known := h.variables[name]
		_, ofGroup := m.values()[name]
		_, pending := report.Pending[name]
		value := tuning.Short(name, v.Value)
		if known && (ofGroup || pending) {
			report.Running[name] = value
		}
		switch changed, err := m.changed(ctx, h, name); {
		case err != nil:
			return err
		case changed:
			report.Changed[name] = value
		case v.Given && !ofGroup && !pending && !tuning.Advised(name):
			defaults, err := h.read(ctx, nil, nil)
			if err != nil {
				return err
			}
			if !tuning.Same(name, v.Value, defaults.Values[name]) {
				report.Own[name] = value
			}
		}
	}
	return nil
}

// mayTrust demands ROW, because a replica runs a logged statement's functions with all privileges. It yields to the operator's OFF.
func (h *host) mayTrust() bool {
	v := h.variables[tuning.TrustCreators]
	chosen := v.Persisted || slices.ContainsFunc(h.own, func(option string) bool {
		return strings.Contains(strings.ReplaceAll(option, "-", "_"), tuning.TrustCreators)
	})
	return h.noPath == nil && h.variables["binlog_format"].Value == "ROW" && (!chosen || v.Value == "ON")
}

// changed reports whether a restart would undo an operator's SET GLOBAL.
func (m *memory) changed(ctx context.Context, h *host, name string) (bool, error) {
	if name == "max_connect_errors" { // the agent itself raises it
		return false, nil
	}
	v := h.variables[name]
	matches := func(set values) bool {
		value, has := set[name]
		return has && h.runsWith(name, value)
	}
	_, written := h.file[name]
	if !v.Set || v.Persisted && !written || matches(m.Settled) || matches(h.file) {
		return false, nil
	}
	next, err := h.read(ctx, h.own, h.file)
	return err == nil && next.Refusal == "" && !matches(next.Values), err
}

// optimizerFlags returns the optimizer_switch of the next start, for SET GLOBAL.
func (h *host) optimizerFlags() string {
	const name = "optimizer_switch"
	var lists []string
	for _, option := range h.own {
		given, value, _ := strings.Cut(option[len("--"):], "=")
		if spelled, _ := tuning.Name(given); spelled == name {
			lists = append(lists, value)
		}
	}
	flags := values{}
	for pair := range strings.SplitSeq(strings.Join(append(lists, h.file[name]), ","), ",") {
		if flag, state, ok := strings.Cut(pair, "="); ok {
			flags[flag] = state
		}
	}
	return strings.Join(append([]string{"default"}, tuning.Pairs(flags)...), ",")
}
