package dbserver

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// NewBinlogSize is a new server's max_binlog_size. A source searches its current log for a replica that reconnects, while commits wait.
const NewBinlogSize = "128M"

// NewTuning returns the settings that an empty server gets, unless it has values of its own.
func NewTuning() map[string]string {
	return map[string]string{tuning.BufferPool: tuning.Auto, "max_binlog_size": NewBinlogSize}
}

// Tuning is what a new host group takes over from its first server.
type Tuning struct {
	Values  map[string]string `json:"values"`
	Memory  int64             `json:"memory"`  // bytes that the server may use
	Ceiling int64             `json:"ceiling"` // for tuning.File
	Pool    tuning.Pool       `json:"pool"`
}

// ReadTuning reads the values that option files and SET GLOBAL have given the server. left says why a group cannot have some.
func (s *Server) ReadTuning(ctx context.Context, a Admin) (t *Tuning, left []error, err error) {
	flavor := string(s.Found.Flavor())
	results, err := a.query(ctx, tuning.Query(flavor))
	if err != nil {
		return nil, nil, err
	}
	memory, err := tuning.Memory(s.Process.PID)
	if err != nil {
		return nil, nil, err
	}
	variables := tuning.VariablesOf(results[0])
	t = &Tuning{Values: map[string]string{}, Memory: memory, Ceiling: variables.Ceiling(memory)}
	for _, name := range tuning.Names(flavor) {
		if !variables[name].Given || tuning.Advised(name) {
			continue
		}
		value := tuning.Short(name, variables[name].Value)
		if _, err := tuning.Resolve(flavor, name, value, memory); err != nil {
			left = append(left, err)
		} else {
			t.Values[name] = value
		}
	}
	for name, value := range NewTuning() {
		if s.Found.Empty() && !variables[name].Given {
			t.Values[name] = value
		}
	}
	given := map[string]string{}
	for name, v := range variables {
		if v.Given {
			given[name] = v.Value
		}
	}
	t.Pool = tuning.PoolOf(variables["version"].Value, given)
	return t, left, nil
}

// WriteTuning writes the group's option file as the agent will, so that the restart before the agent's start loses nothing.
func (s *Server) WriteTuning() (err error) {
	if s.Tuning == nil {
		return nil
	}
	values := maps.Clone(s.Tuning.Values)
	for name, value := range values {
		if values[name], err = s.Tuning.Pool.Resolve(string(s.Found.Flavor()), name, value, s.Tuning.Memory); err != nil {
			return err
		}
	}
	return durable.Write(s.file(tuning.FileName), tuning.File(values, s.Tuning.Ceiling), 0o644)
}

// keepTuning moves the group's settings into ReplicationFile, so that a server behaves as before once it has left.
func (s *Server) keepTuning() error {
	text, err := os.ReadFile(s.file(tuning.FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var lines []string
	for name, value := range tuning.ParseFile(text) {
		if name != tuning.ProxyHosts {
			lines = append(lines, "loose-"+tuning.Option(name)+` = "`+value+`"`)
		}
	}
	slices.Sort(lines)
	if err := s.setOptions(lines...); err != nil {
		return err
	}
	return os.Remove(s.file(tuning.FileName))
}

// ListsProxies reports whether the group's option file has proxy_protocol_networks.
func (s *Server) ListsProxies() (bool, error) {
	text, err := os.ReadFile(s.file(tuning.FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return tuning.ParseFile(text)[tuning.ProxyHosts] != "", err
}

// ListProxies sets proxy_protocol_networks as the agent will, on a server that has none yet.
func (s *Server) ListProxies(ctx context.Context, a Admin, hosts string) error {
	text, err := os.ReadFile(s.file(tuning.FileName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	values, ceiling := tuning.ParseFile(text), int64(0)
	if s.Tuning != nil {
		ceiling = s.Tuning.Ceiling
	}
	delete(values, tuning.ProxyHosts)
	if hosts != "" {
		values[tuning.ProxyHosts] = hosts
	}
	if err := durable.Write(s.file(tuning.FileName), tuning.File(values, ceiling), 0o644); err != nil {
		return err
	}
	return a.Exec(ctx, "SET GLOBAL "+tuning.ProxyHosts+" = '"+hosts+"'")
}

// PasswordKey returns MySQL's private RSA key, with whose public key clients without TLS encrypt their passwords.
func (a Admin) PasswordKey(ctx context.Context) (string, error) {
	v, err := a.AllVariables(ctx)
	if err != nil {
		return "", err
	}
	return accounts.ReadPasswordKey(v["datadir"], v["caching_sha2_password_private_key_path"])
}
