package monitor

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// Numbers in Zabbix's tables.
const (
	statusEnabled  = 0 // of a host or an item
	itemAgent      = 0
	interfaceAgent = 1
	globalScope    = 0 // a global macro has no host id
)

const (
	planFile = "plan.json"
	// problemSeconds is how often the server hears of an item that cannot be collected.
	problemSeconds = 60
	// maxScopes limits the templates in which one host's macros are searched.
	maxScopes = 256
)

// plan is the part of the server's configuration that the collector needs, by host name.
type plan map[string]host

type host struct {
	Interfaces []uint64 `json:"interfaces"`
	Items      []item   `json:"items"`
}

// item has either a Key or a Problem.
type item struct {
	ID      uint64 `json:"id"`
	Seconds int64  `json:"seconds"` // the update interval
	Key     string `json:"key,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// parsePlan reads the configuration tables of Zabbix 6.0 or 7.0.
func parsePlan(body []byte) (plan, error) {
	config, err := zabbix.ParseConfig(body)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"hosts", "items"} {
		if _, ok := config.Table(name); !ok {
			return nil, fmt.Errorf("the configuration has no table %q: check that the server's version is 6.0 or 7.0", name)
		}
	}
	interfaces, items, steps := rowsBy(config, "interface", "hostid"), rowsBy(config, "items", "hostid"), rowsBy(config, "item_preproc", "itemid")
	macros, p := readMacros(config), plan{}
	for id, rows := range rowsBy(config, "hosts", "hostid") {
		if rows[0].Uint("status") != statusEnabled {
			continue
		}
		var h host
		for _, row := range interfaces[id] {
			if row.Uint("type") == interfaceAgent {
				h.Interfaces = append(h.Interfaces, row.Uint("interfaceid"))
			}
		}
		scopes := macros.scopes(id)
		for _, row := range items[id] {
			if row.Uint("status") == statusEnabled && row.Uint("itemid") != 0 {
				h.Items = append(h.Items, readItem(row, macros.expand(row.Text("delay"), scopes), len(steps[row.Uint("itemid")])))
			}
		}
		p[rows[0].Text("host")] = h
	}
	return p, nil
}

// rowsBy groups the rows of a table by an id. An absent table has no rows.
func rowsBy(config zabbix.Config, name, column string) map[uint64][]zabbix.Row {
	table, _ := config.Table(name)
	groups := map[uint64][]zabbix.Row{}
	for _, row := range table.Rows() {
		id := row.Uint(column)
		groups[id] = append(groups[id], row)
	}
	return groups
}

// readItem keeps no foreign key, because a key's parameters may hold a password.
func readItem(row zabbix.Row, delay string, steps int) item {
	it := item{ID: row.Uint("itemid"), Seconds: problemSeconds}
	switch key, seconds := row.Text("key_"), parseInterval(delay); {
	case row.Uint("type") != itemAgent:
		it.Problem = `zeroproxy collects only items of the type "Zabbix agent".`
	case !knownKey(key):
		it.Problem = "zeroproxy collects only the keys of zero's templates."
	case steps > 0:
		it.Problem = "zeroproxy does no preprocessing. Use a calculated item."
	case strings.HasPrefix(delay, "{$"):
		it.Problem = "zeroproxy finds no value for the macro in the update interval. It reads no vault macros and no regex: contexts."
	case seconds == 0:
		it.Problem = "zeroproxy needs an update interval from 1s to 1d, without custom intervals."
	default:
		it.Key, it.Seconds = key, seconds
	}
	return it
}

// parseInterval returns the seconds of a text such as 30 or 5m, or 0 for a text that is no simple update interval.
func parseInterval(text string) int64 {
	digits := strings.TrimRight(text, "smhd")
	n, err := strconv.ParseUint(digits, 10, 32)
	seconds := int64(n) * map[string]int64{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}[text[len(digits):]]
	if err != nil || seconds > 86400 {
		return 0
	}
	return seconds
}

// macros holds the user macros, by the id of a host or a template.
type macros struct {
	values   map[uint64]map[macroName]string
	patterns map[uint64]map[string]bool // the names that have a regular expression as a context
	links    map[uint64][]zabbix.Row
}

func readMacros(config zabbix.Config) macros {
	m := macros{values: map[uint64]map[macroName]string{}, patterns: map[uint64]map[string]bool{}, links: rowsBy(config, "hosts_templates", "hostid")}
	for _, table := range []string{"hostmacro", "globalmacro"} {
		for scope, rows := range rowsBy(config, table, "hostid") {
			m.values[scope], m.patterns[scope] = map[macroName]string{}, map[string]bool{}
			for _, row := range rows {
				if name, _, found := strings.Cut(row.Text("macro"), ":regex:"); found {
					m.patterns[scope][name+"}"] = true
				}
				m.values[scope][parseMacro(row.Text("macro"))] = row.Text("value")
			}
		}
	}
	return m
}

// scopes returns Zabbix's search order: the host, each level of its templates by id, and the global macros.
func (m macros) scopes(host uint64) []uint64 {
	order := []uint64{host}
	for start := 0; start < len(order); {
		level := order[start:]
		start = len(order)
		for _, id := range level {
			for _, link := range m.links[id] {
				if template := link.Uint("templateid"); len(order) < maxScopes && !slices.Contains(order, template) {
					order = append(order, template)
				}
			}
		}
		slices.Sort(order[start:])
	}
	return append(order, globalScope)
}

// expand replaces a text that is one macro. Zabbix allows no other use of macros in an update interval.
// A macro with a context takes the value for that context from any scope, and otherwise the value without a context.
func (m macros) expand(text string, scopes []uint64) string {
	wanted := parseMacro(text)
	for _, name := range []macroName{wanted, {name: wanted.name}} {
		for _, scope := range scopes {
			if value, ok := m.values[scope][name]; ok {
				return value
			}
		}
		for _, scope := range scopes {
			if name.context != "" && m.patterns[scope][name.name] {
				return text // the pattern may match, so the value without a context could be the wrong one
			}
		}
	}
	return text
}

// macroName identifies a user macro. {$A:x}, {$A: x} and {$A:"x"} are the same macro.
type macroName struct {
	name    string // the whole text, if that is no macro
	context string // empty, or a colon and the context without quotes
}

var contextMacro = regexp.MustCompile(`^(\{\$[A-Z0-9_.]+): *(?:"((?:\\"|[^"])*)" *|([^"}][^}]*|))\}$`)

func parseMacro(text string) macroName {
	parts := contextMacro.FindStringSubmatch(text)
	if parts == nil {
		return macroName{name: text}
	}
	return macroName{parts[1] + "}", ":" + strings.ReplaceAll(parts[2], `\"`, `"`) + parts[3]}
}

// save writes the plan if the file differs.
func (p plan) save(dir string) error {
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if len(data) > durable.MaxFile {
		return fmt.Errorf("the items take more than %d bytes: assign fewer items to this proxy", durable.MaxFile)
	}
	path := filepath.Join(dir, planFile)
	if old, err := durable.Read(path); err == nil && bytes.Equal(old, data) {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return durable.Write(path, data, 0o600)
}

func loadPlan(dir string) (p plan, err error) {
	_, err = durable.ReadJSON(filepath.Join(dir, planFile), &p)
	return p, err
}
