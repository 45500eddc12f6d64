package fleet

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// shippedJSON is what `zeroctl setup` writes on a new host. A test of cli/internal/setup generates it, and fails if it is outdated.
//
//go:embed shipped.json
var shippedJSON []byte

// shipped is the default of every fleet. A key that setup gains reaches the fleets unless this file excludes it.
var shipped = readShipped()

type setupsChoices struct {
	Configuration keys
	Daemons       map[string]keys     // by role
	Servers       map[string][]string // lines of my.cnf, by flavour
}

// keys are a mapping of YAML.
type keys = map[string]any

// These settings name addresses, files and commands of one host, so the fleet has its own values.
var (
	hostsFlags = []string{
		"data", "http", "listen", "join", "bootstrap-expect", "keepers", "mysql", "server-conf",
		"password-ref", "replication-password-ref", "replication-tls-ca", "clone-start-command", "clone-stop-command",
	}
	hostsOptions = []string{"server_id", "bind_address", "log_bin", "relay_log"}
)

func readShipped() (s setupsChoices) {
	if err := json.Unmarshal(shippedJSON, &s); err != nil {
		panic("shipped.json: " + err.Error())
	}
	delete(s.group()["settings"].(keys), tuning.BufferPool) // each server would take most of the machine's memory
	return s
}

func (s setupsChoices) group() keys { return s.Configuration["host_groups"].([]any)[0].(keys) }

// Shipped reports whether the fleet has what `zeroctl setup` ships. See Options.Legacy.
func (f *Fleet) Shipped() bool { return f.opts.Legacy == "" }

// shippedFlags returns the settings that setup gives a daemon.
func (f *Fleet) shippedFlags(role string) (flags []string) {
	if !f.Shipped() {
		return nil
	}
	for _, name := range keysBut(shipped.Daemons[role], hostsFlags) {
		flags = append(flags, fmt.Sprintf("--%s=%v", name, shipped.Daemons[role][name]))
	}
	return flags
}

// AgentEnvironment stands for setup's zeroagent.yaml, for a command such as `zeroagent init` on a server's host.
func (f *Fleet) AgentEnvironment(m *Maria) (variables []string) {
	if !f.Shipped() {
		return nil
	}
	for _, flag := range append(f.shippedFlags(api.RoleAgent), "--replication-tls-ca="+m.CAFile()) {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		variables = append(variables, "ZERO_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))+"="+value)
	}
	return variables
}

// shippedOptions returns the lines that setup adds to a server's option files, beside those of `zeroagent init`.
func shippedOptions(flavor string) []string {
	return slices.DeleteFunc(slices.Clone(shipped.Servers[flavor]), func(line string) bool {
		name, _, _ := strings.Cut(line, " = ")
		return slices.Contains(hostsOptions, name)
	})
}

// shippedKeys returns a mapping of setup's configuration as lines of YAML, without the keys that the fleet writes itself.
func shippedKeys(mapping keys, indent string, own ...string) (lines string) {
	for _, key := range keysBut(mapping, own) {
		value, err := json.Marshal(mapping[key])
		if err != nil {
			panic("shipped.json: " + err.Error())
		}
		lines += fmt.Sprintf("%s%s: %s\n", indent, key, value)
	}
	return lines
}

func keysBut(mapping keys, excluded []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(mapping)), func(key string) bool { return slices.Contains(excluded, key) })
}
