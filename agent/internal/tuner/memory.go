package tuner

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// values are settings by name.
type values = map[string]string

// memory is settings.json.
type memory struct {
	Order   *api.SettingsOrder `json:"order"`
	Flavor  string             `json:"flavor"`
	Path    string             `json:"path"`    // of the option file
	Ceiling int64              `json:"ceiling"` // for tuning.File
	Host    int64              `json:"host"`    // the bytes of memory at the agent's last start
	Pool    tuning.Pool        `json:"pool"`

	Started int64  `json:"started"` // names the last process that has answered
	Good    values `json:"good"`    // the option file with which it has started
	Applied values `json:"applied"` // what it has got, at its start or since
	Settled values `json:"settled"` // its variables, before any SET GLOBAL of an operator
	Failed  values `json:"failed"`  // the order's values with which the server did not start

	file   statefile.File
	stored []byte
}

func load(dir string, log hclog.Logger) *memory {
	m := &memory{}
	file := statefile.Settings.In(dir)
	if _, err := file.Read(m); err != nil {
		log.Warn("the agent has forgotten with which settings its server last started", "error", err)
	}
	m.file = file
	for _, v := range []*values{&m.Good, &m.Applied, &m.Settled, &m.Failed} {
		if *v == nil {
			*v = values{}
		}
	}
	return m
}

// store writes the memory if it has changed.
func (m *memory) store() error {
	text, err := json.Marshal(m)
	if err != nil || bytes.Equal(text, m.stored) {
		return err
	}
	if err := m.file.Write(m); err != nil {
		return err
	}
	m.stored = text
	return nil
}

// values returns the group's settings.
func (m *memory) values() values {
	if m.Order == nil {
		return nil
	}
	return m.Order.Values
}

func (m *memory) wanted(name string) string {
	if value, set := m.values()[name]; set {
		return value
	}
	return tuning.Default
}

// take notes the newest order. A changed value deserves a new start.
func (m *memory) take(order *api.SettingsOrder, again []string) {
	m.Order = order
	maps.DeleteFunc(m.Failed, func(name, value string) bool { return value != m.wanted(name) })
	for _, name := range again {
		delete(m.Failed, name)
		if _, set := m.values()[name]; set {
			delete(m.Applied, name)
		}
	}
}

// readOptions returns the text of an option file, or nil if there is none.
func readOptions(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// writeOptions replaces the option file if it differs.
func (m *memory) writeOptions(v values) error {
	old, err := readOptions(m.Path)
	text := tuning.File(v, m.Ceiling)
	if err != nil || bytes.Equal(old, text) || old == nil && len(v) == 0 {
		return err
	}
	return durable.Write(m.Path, text, 0o644) // the server's user reads it
}

// resize fits the option file to a host or a container that has come back with other memory, before the server starts.
func (m *memory) resize() error {
	now, err := tuning.Memory(os.Getpid())
	if err != nil {
		return err
	}
	before := m.Host
	m.Host = now
	if m.Order == nil || max(now-before, before-now) < before/100 {
		return nil
	}
	text, err := readOptions(m.Path)
	if err != nil {
		return err
	}
	file := tuning.ParseFile(text)
	for name, written := range file {
		if was, err := m.Pool.Resolve(m.Flavor, name, m.wanted(name), before); err != nil || was != written {
			continue // it is held back, or the server has a limit of its own
		}
		if file[name], err = m.Pool.Resolve(m.Flavor, name, m.wanted(name), now); err != nil {
			delete(file, name) // the next round reports it
		}
	}
	if m.Ceiling > 0 {
		m.Ceiling = now
	}
	return m.writeOptions(file)
}

// agree reports whether two sets have the same value for a name, or both have none.
func agree(a, b values, name string) bool {
	x, inA := a[name]
	y, inB := b[name]
	return x == y && inA == inB
}

// copyValue makes to agree with from.
func copyValue(to, from values, name string) {
	delete(to, name)
	if value, has := from[name]; has {
		to[name] = value
	}
}
