package tuner

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

const (
	characterSet = "character_set_server"
	collation    = "collation_server"
	ioCapacity   = "innodb_io_capacity"
	ioCeiling    = "innodb_io_capacity_max"
)

// computed are the variables whose default a server works out while it starts, and which its help does not tell.
var computed = []string{ioCeiling, "innodb_open_files", "innodb_buffer_pool_instances"}

// tune brings the option file and the running server to the order.
func (t *Tuner) tune(ctx context.Context, now health.Status) (report api.SettingsReport, _ error) {
	m := t.memory
	h, err := t.survey(ctx, now)
	if err != nil {
		return report, err
	}
	m.note(h, now.State.Started)
	report = api.SettingsReport{Running: values{}, Pending: values{}, Changed: values{}, Own: values{}}
	if m.Order != nil {
		if h.file, report.Refused, err = h.judge(ctx, m.values()); err != nil {
			return report, err
		}
		m.holdBack(h.file)
		if err := m.store(); err != nil { // the way back comes first
			return report, err
		}
		if err := m.writeOptions(h.file); err != nil {
			return report, err
		}
		if err := t.apply(ctx, h, &report); err != nil {
			return report, err
		}
	}
	err = errors.Join(m.describe(ctx, h, &report), m.store())
	return report, err
}

// note takes in what a survey has found. A new process has shown that the option file is good, unless the file is newer.
func (m *memory) note(h *host, started int64) {
	m.Flavor, m.Path, m.Ceiling = h.flavor, h.path, h.variables.Ceiling(h.bytes)
	m.Pool = h.pool(m.values())
	if started != m.Started && started != 0 { // 0 is unknown
		m.Started, m.Applied, m.Settled = started, values{}, values{}
		if info, err := os.Stat(h.path); err != nil || info.ModTime().Unix() <= started+1 { // started is rounded
			m.Good, m.Applied = maps.Clone(h.file), maps.Clone(h.file)
		}
		maps.DeleteFunc(m.Applied, func(name, _ string) bool { return h.variables[name].Persisted })
		delete(m.Applied, "query_cache_type") // MariaDB's start turns OFF into ON if an option gives the cache a size
	}
	for name, v := range h.variables {
		if !v.Set {
			m.Settled[name] = v.Value
		}
	}
}

// holdBack takes the values out of a file with which this server or another did not start.
func (m *memory) holdBack(file values) {
	for _, name := range m.Order.Held {
		if !agree(file, m.Applied, name) {
			copyValue(file, m.Applied, name)
		}
	}
	for name := range m.Failed {
		copyValue(file, m.Good, name)
	}
}

// apply gives the running server what it lacks of the option file.
func (t *Tuner) apply(ctx context.Context, h *host, report *api.SettingsReport) error {
	m := t.memory
	for name := range h.file {
		if v := h.variables[name]; v.Persisted {
			if err := t.cfg.Database.ResetPersist(ctx, v.Name); err != nil {
				report.Refused[name] = "SET PERSIST overrides " + name + ": " + err.Error()
			}
		}
	}
	names := differences(m.Applied, h.file)
	if slices.Contains(names, ioCapacity) && slices.Contains(names, ioCeiling) { // each limits the other
		names = append(names, ioCapacity)
	}
	for _, name := range names {
		value, err := h.target(ctx, name)
		if err == nil {
			err = t.set(ctx, h, name, value)
		}
		switch {
		case err == nil:
			copyValue(m.Applied, h.file, name)
			m.Settled[name] = h.variables[name].Value
		case errors.Is(err, mysql.ErrNeedsRestart), errors.Is(err, mysql.ErrNotNow):
			report.Pending[name] = tuning.Short(name, value)
		case mysql.Answered(err) && !mysql.ShuttingDown(err):
			report.Refused[name] = err.Error()
		default:
			return err
		}
	}
	if len(names) > len(report.Pending) {
		return t.cfg.Changed(ctx)
	}
	return nil
}

// target returns the value that a restart would give a variable.
func (h *host) target(ctx context.Context, name string) (string, error) {
	value, set := h.file[name]
	if name == "optimizer_switch" { // each option changes only the flags that it names
		return h.optimizerFlags(), nil
	}
	if set {
		return value, nil
	}
	r, err := h.read(ctx, h.own, h.file)
	if err != nil {
		return "", err
	}
	value, told := r.Values[name]
	if !told || r.Refusal != "" || slices.Contains(computed, name) {
		return tuning.Default, mysql.ErrNeedsRestart
	}
	if plain, err := tuning.Resolve(h.flavor, name, value, h.bytes); err == nil { // the help says TRUE for ON
		return plain, nil
	}
	return value, nil
}

// set changes a variable, and reads all again, because one can change another.
func (t *Tuner) set(ctx context.Context, h *host, name, value string) error {
	v, known := h.variables[name]
	switch {
	case name == tuning.BufferPool && h.poolNeedsRestart(value, t.memory.wanted(name)):
		return mysql.ErrNeedsRestart
	case !known || h.runsWith(name, value):
		return nil
	case name == "query_cache_size": // its change holds the lock of all global variables, which a fence needs
		return mysql.ErrNeedsRestart
	case t.cfg.Switching():
		return mysql.ErrNotNow
	}
	before, err := t.cfg.Database.Variables(ctx) // an operator's SET GLOBAL since the survey must not count as the agent's
	if err != nil {
		return err
	}
	switch {
	case t.cfg.Switching(): // one may have begun while a slow server answered
		return mysql.ErrNotNow
	case name == "slave_parallel_threads", name == "replica_parallel_workers":
		err = t.setAppliers(ctx, v.Name, value)
	default:
		err = t.cfg.Database.Set(ctx, v.Name, value)
	}
	if err != nil {
		return err
	}
	after, err := t.cfg.Database.Variables(ctx)
	if err != nil {
		return err
	}
	for other, now := range after {
		if now.Value != before[other].Value {
			t.memory.Settled[other] = now.Value
		}
	}
	h.variables = after
	t.cfg.Log.Info("applied a setting of the host group", "name", name, "was", v.Value, "value", after[name].Value)
	return nil
}

// setAppliers holds the role lock with the lowest rank, so any order of a switch ends it.
func (t *Tuner) setAppliers(ctx context.Context, name, value string) error {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	ctx, release, err := t.cfg.RoleLock.Take(ctx, rolelock.Reconcile)
	if err != nil {
		return mysql.ErrNotNow
	}
	defer release()
	if t.cfg.Switching() || t.cfg.Server.Status().Clone.Suspended {
		return mysql.ErrNotNow
	}
	return t.cfg.Database.SetAppliers(ctx, name, value)
}
