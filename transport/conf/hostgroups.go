package conf

import (
	"path/filepath"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/literal"
)

// placed is where a server was first seen.
type placed struct {
	group int
	path  string
	line  int
}

// groupReader reads the host groups; it knows the servers of all of them.
type groupReader struct {
	*reader
	servers map[string]placed
	edition int
}

func (p *reader) hostGroups(root *mapping, c *Config, base account, global switchValues) {
	p.require(root, "host_groups")
	entries := root.list("host_groups", MaxHostGroups)
	if n, ok := root.fields["host_groups"].(*ast.SequenceNode); ok && len(n.Values) == 0 {
		root.fail("host_groups", "is empty; there must be at least one host group")
	}
	r := &groupReader{reader: p, servers: map[string]placed{}, edition: c.Edition}
	p.readLists = map[string]*mapping{}
	for i, m := range entries {
		if m == nil {
			continue
		}
		g := r.hostGroup(m, i, base, global)
		if g.Name != "" && groupNamed(c.HostGroups, g.Name) {
			m.fail("name", "there is another host group %s", g.Name)
			continue
		}
		c.HostGroups = append(c.HostGroups, g)
		if m.has("read") {
			p.readLists[g.Name] = m
		}
	}
}

func (r *groupReader) hostGroup(m *mapping, index int, base account, global switchValues) HostGroup {
	r.require(m, "name", "write")
	g := HostGroup{
		Name:         m.name("name"),
		Flavor:       readFlavor(m),
		EnableSwitch: m.boolean("enable_switch").or(true),
		MaxConn:      int(m.integer("max_conn").or(preset("host_groups[].max_conn"))),
		InitConn:     int(m.integer("init_conn").or(preset("host_groups[].init_conn"))),
		ActiveWrite:  int(m.integer("active_write").or(preset("host_groups[].active_write"))),
		activeGiven:  m.has("active_write"),
	}
	for _, e := range m.addresses("write") {
		ds, err := ParseDatasource(e.text)
		if r.accept(m, e, index, ds, err) {
			g.Write = append(g.Write, ds)
		}
	}
	for _, e := range m.addresses("read") {
		source, err := parseReadSource(e.text)
		if r.accept(m, e, index, source.Datasource, err) {
			g.Read = append(g.Read, source)
		}
	}
	readPool(m, &g)
	g.ServerAccounts, g.accountsGiven = m.boolean(serverAccountsKey).or(false), m.has(serverAccountsKey)
	g.Backup = readBackup(m, g.Name)
	g.Settings = readSettings(m, g.Flavor)
	if g.InitConn > g.MaxConn {
		m.fail("init_conn", "is %d; must not be above max_conn %d", g.InitConn, g.MaxConn)
	}
	if len(g.Write) > 0 && g.ActiveWrite >= len(g.Write) {
		m.fail("active_write", "is %d, but write has %d servers; must be 0 to %d", g.ActiveWrite, len(g.Write), len(g.Write)-1)
	}

	own := r.account(m)
	if !own.given {
		own = base
	}
	if !own.given {
		m.fail("user", "is required: give user and password here or in basic")
	}
	g.User, g.Password = own.user, own.password
	r.readClientAddress(m, &g)
	readAuthority(m, &g)
	g.TLS = m.boolean("tls").or(false)
	g.TLSCA, _ = m.text("tls_ca")
	switch {
	case g.TLSCA != "" && !g.TLS:
		m.fail("tls_ca", "has no effect without tls: true beside it")
	case g.TLSCA != "" && !filepath.IsAbs(g.TLSCA):
		m.fail("tls_ca", "must be an absolute path on the proxies' hosts")
	}

	section := m.section("switch", "switch")
	g.Switch = readSwitch(section).over(global).resolve()
	checkSwitch(section, g.Switch)
	checkCandidates(section, g.Switch, []HostGroup{g}, "this host group")
	g.Observers = readObservers(m, &g)
	if len(g.Write) == 1 && (g.EnableSwitch || g.Switch.Policy == PolicyLossless) {
		m.warnf(m.where("write"), m.keyPath("write"), "there is one server: nothing can be switched to, and writes cannot be lossless")
	}
	return g
}

// entry is one text of a list of addresses.
type entry struct {
	text, path string
	list       string
	at         position
}

// addresses returns the entries of a list of addresses, from a comma-separated string or a YAML list. It reports and
// skips entries that are not strings.
func (m *mapping) addresses(name string) []entry {
	n, ok := m.node(name)
	if !ok {
		return nil
	}
	var entries []entry
	add := func(text string, at position) {
		entries = append(entries, entry{strings.TrimSpace(text), indexed(m.keyPath(name), len(entries)), name, at})
	}
	switch n := n.(type) {
	case *ast.StringNode:
		if strings.TrimSpace(n.Value) == "" {
			break
		}
		texts, err := literal.List(n.Value)
		if err != nil {
			m.fail(name, "%s", err)
			return nil
		}
		for _, text := range texts {
			add(text, positionOf(n))
		}
		if !basicList(n.Value, texts) {
			m.respell(n, strconv.Quote(strings.Join(texts, ",")))
		}
	case *ast.SequenceNode:
		for i, value := range n.Values {
			s, ok := value.(*ast.StringNode)
			if !ok {
				hint := "an IPv6 address needs quotes"
				if value.Type() == ast.MappingType {
					hint = "write host:port without a space, and inside { } in quotes"
				}
				m.errorf(positionOf(value), indexed(m.keyPath(name), i), "must be text, not %s (%s)", describe(value), hint)
				continue
			}
			add(s.Value, positionOf(value))
		}
		if len(n.Values) > 0 && len(entries) == 0 {
			return nil
		}
	default:
		m.fail(name, "must be text or a list of text, not %s", describe(n))
		return nil
	}
	switch {
	case len(entries) > MaxDatasources:
		m.fail(name, "has %d entries; at most %d are allowed", len(entries), MaxDatasources)
		return nil
	case len(entries) == 0 && name == "write":
		m.fail(name, "is empty; there must be at least one server")
	}
	return entries
}

// refuse reports an entry that is no address.
func (m *mapping) refuse(e entry, err error) {
	if e.text == "" {
		m.errorf(e.at, e.path, "is empty; is there a comma too many?")
	} else {
		m.errorf(e.at, e.path, "%s", err)
	}
}

// accept reports whether an entry is valid, unique in its list and in no other host group. A server may be in both
// write and read of one group.
func (r *groupReader) accept(m *mapping, e entry, group int, ds Datasource, err error) bool {
	if err != nil {
		m.refuse(e, err)
		return false
	}
	first, seen := r.servers[ds.Address]
	if seen && first.group != group {
		m.errorf(e.at, e.path, "%s is in another host group already (%s, line %d); a server belongs to one", ds.Address, first.path, first.line)
		return false
	}
	inList := e.list + " " + ds.Address
	if again, twice := r.servers[inList]; twice && again.group == group {
		m.errorf(e.at, e.path, "%s is in this list already (%s)", ds.Address, again.path)
		return false
	}
	here := placed{group, e.path, e.at.line}
	r.servers[inList] = here
	if !seen {
		r.servers[ds.Address] = here
	}
	return true
}
