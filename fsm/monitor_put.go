package fsm

import (
	"bytes"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm/codec"
)

// firstOwnID separates the ids that operators choose from the ids that the state machine gives.
const firstOwnID = 1_000_000_000_000

const maxMonitorItems = 100_000

// monitorLimits bounds the other tables that PutMonitor fills.
var monitorLimits = []struct {
	table string
	rows  int
}{
	{tableMonitorProxies, 256}, {tableMonitorHosts, 10_000}, {tableMonitorMacros, 20_000}, {tableMonitorRules, 256},
}

// PutMonitor adds or replaces monitoring objects, all or none. The leader validates their syntax.
// The result's data is an encoded MonitorCounts.
type PutMonitor struct {
	Proxies []MonitorProxy
	Hosts   []MonitorHost
	Items   []MonitorItem
	Macros  []MonitorMacro
	Rules   []MonitorRule
	Replace bool // false: an object that exists and differs is refused
	Own     bool // the hosts and items are zero's own
}

// MonitorCounts says what a PutMonitor did.
type MonitorCounts struct{ Added, Changed, Unchanged int }

func (*PutMonitor) commandType() Type { return typePutMonitor }

// putting is a PutMonitor in progress. Its first refusal discards the transaction.
type putting struct {
	*txn
	*PutMonitor
	counts  MonitorCounts
	grown   map[string]int // new rows, by table
	refusal *Refusal
}

func (c *PutMonitor) apply(t *txn) ([]byte, *Refusal) {
	p := &putting{txn: t, PutMonitor: c, grown: map[string]int{}}
	putAll(p, c.Proxies, p.putProxy)
	putAll(p, c.Hosts, p.putHost)
	putAll(p, c.Items, p.putItem)
	putAll(p, c.Macros, p.putMacro)
	putAll(p, c.Rules, p.putRule)
	for _, h := range c.Hosts { // a replaced host must still suit its items
		for _, item := range all[MonitorItem](t.Txn, tableMonitorItems, key(h.Name)) {
			p.fail(collectable(item, &h))
		}
	}
	for _, limit := range monitorLimits {
		if p.grown[limit.table] > 0 && t.count(limit.table, limit.rows+1) > limit.rows {
			p.fail(refuse(CodeRateLimited, "the keepers store at most %d %s: remove some first", limit.rows, limit.table))
		}
	}
	if t.meta().MonitorItems+p.grown[tableMonitorItems] > maxMonitorItems {
		p.fail(refuse(CodeRateLimited, "the keepers store at most %d items: remove some first", maxMonitorItems))
	}
	if p.refusal != nil {
		return nil, p.refusal
	}
	if p.counts.Added+p.counts.Changed > 0 {
		t.reviseMonitor(p.grown[tableMonitorItems])
	}
	return codec.Append(nil, &p.counts), nil
}

func putAll[T any](p *putting, rows []T, put func(T)) {
	for _, row := range rows {
		if p.refusal == nil {
			put(row)
		}
	}
}

// fail keeps the first refusal, and reports whether there is one.
func (p *putting) fail(refusal *Refusal) bool {
	if p.refusal == nil {
		p.refusal = refusal
	}
	return p.refusal != nil
}

func (t *txn) reviseMonitor(moreItems int) {
	m := t.meta()
	m.MonitorRevision = t.index
	m.MonitorItems += moreItems
	t.put(tableMeta, &m)
}

// newMonitorID follows the clock, so that a restored older state does not repeat an id.
func (t *txn) newMonitorID() uint64 {
	m := t.meta()
	m.MonitorID = max(m.MonitorID+1, uint64(max(t.header.Time/int64(time.Millisecond), firstOwnID)))
	t.put(tableMeta, &m)
	return m.MonitorID
}

// id returns an object's id. has is the stored id, and wants the requested id. Either may be 0.
func (p *putting) id(what string, has, wants uint64, taken bool) uint64 {
	switch {
	case has != 0 && (wants == 0 || wants == has):
		return has
	case wants == 0:
		return p.newMonitorID()
	case has != 0:
		p.fail(refuse(CodeConflict, "%s has the id %d, which cannot change", what, has))
	case wants >= firstOwnID:
		p.fail(refuse(CodeBadRequest, "%s: the id %d is too high: use at most 12 digits, or leave the id out", what, wants))
	case taken:
		p.fail(refuse(CodeConflict, "%s: the id %d is taken", what, wants))
	}
	return wants
}

// stored returns a copy of a row, or the zero row and false.
func stored[T any](t *txn, table string, k []byte) (row T, exists bool) {
	if old := first[T](t.Txn, table, k); old != nil {
		return *old, true
	}
	return row, false
}

func taken[T any](t *txn, table, index string, id uint64) bool {
	return firstBy[T](t.Txn, table, index, number(id)) != nil
}

func sameRow(a, b any) bool { return bytes.Equal(codec.Append(nil, a), codec.Append(nil, b)) }

// store writes and counts a row.
func (p *putting) store(table, what string, row, old any, exists bool) {
	switch {
	case p.refusal != nil:
	case !exists:
		p.counts.Added++
		p.grown[table]++
		p.put(table, row)
	case sameRow(row, old):
		p.counts.Unchanged++
	case !p.Replace:
		p.fail(refuse(CodeConflict, "%s exists with other settings: --replace overwrites them", what))
	default:
		p.counts.Changed++
		p.put(table, row)
	}
}

func (t *txn) monitorProxy(name string) (*MonitorProxy, *Refusal) {
	if p := first[MonitorProxy](t.Txn, tableMonitorProxies, key(name)); p != nil {
		return p, nil
	}
	return nil, refuse(CodeKeyMissing, "no Zabbix proxy %q: `zeroctl monitor proxy list` shows them", name)
}

func (t *txn) monitorHost(name string) (*MonitorHost, *Refusal) {
	if h := first[MonitorHost](t.Txn, tableMonitorHosts, key(name)); h != nil {
		return h, nil
	}
	return nil, refuse(CodeKeyMissing, "no monitored host %q: `zeroctl monitor host list` shows them", name)
}

func (t *txn) monitorItem(host, itemKey string) (*MonitorItem, *Refusal) {
	if i := first[MonitorItem](t.Txn, tableMonitorItems, key(host, itemKey)); i != nil {
		return i, nil
	}
	return nil, refuse(CodeKeyMissing, "host %q has no item %q: `zeroctl monitor item list` shows them", host, itemKey)
}

// mayCommand refuses unless the host's proxy has the permission for commands.
func (t *txn) mayCommand(h *MonitorHost) *Refusal {
	if proxy, missing := t.monitorProxy(h.Proxy); missing != nil || !proxy.Commands {
		return refuse(CodeForbidden, "host %s takes no commands: it needs a Zabbix proxy that was added with --commands", h.Name)
	}
	return nil
}

func (p *putting) putProxy(proxy MonitorProxy) {
	old, exists := stored[MonitorProxy](p.txn, tableMonitorProxies, proxy.key())
	p.store(tableMonitorProxies, "Zabbix proxy "+proxy.Name, &proxy, &old, exists)
}

// owns refuses an operator's change to one of zero's own hosts, and the reverse.
func (p *putting) owns(h *MonitorHost) *Refusal {
	switch {
	case h.Own == p.Own:
		return nil
	case h.Own:
		return refuse(CodeConflict, "host %s holds zero's own figures: use another host", h.Name)
	}
	return refuse(CodeConflict, "an operator has added a host %s: remove it to free the name", h.Name)
}

func (p *putting) putHost(h MonitorHost) {
	what := "host " + h.Name
	old, exists := stored[MonitorHost](p.txn, tableMonitorHosts, h.key())
	h.Own, h.Availability = p.Own, Availability{}
	if _, missing := p.monitorProxy(h.Proxy); h.Proxy != "" {
		p.fail(missing)
	}
	if exists {
		p.fail(p.owns(&old))
	}
	if h.Proxy == old.Proxy && h.Address == old.Address && !h.Disabled {
		h.Availability = old.Availability
	}
	h.ID = p.id(what, old.ID, h.ID, taken[MonitorHost](p.txn, tableMonitorHosts, byNumber, h.ID))
	h.InterfaceID = p.id("the interface of "+what, old.InterfaceID, h.InterfaceID, taken[MonitorHost](p.txn, tableMonitorHosts, byInterface, h.InterfaceID))
	p.store(tableMonitorHosts, what, &h, &old, exists)
}

// collectable refuses an item that would never get a value on that host.
func collectable(i *MonitorItem, h *MonitorHost) *Refusal {
	switch {
	case h.Proxy == "" && i.Type != ItemTrapper && i.Type != ItemActive:
		return refuse(CodeConflict, "host %s has no proxy to poll item %s: give the host a proxy, or make the item active or a trapper", h.Name, i.Key)
	case h.Proxy == "" && len(i.Steps) > 0:
		return refuse(CodeConflict, "host %s has no proxy to preprocess item %s: give the host a proxy, or remove the steps", h.Name, i.Key)
	case h.Address == "" && i.Type == ItemAgent:
		return refuse(CodeConflict, "host %s needs the address of its agent for item %s", h.Name, i.Key)
	}
	return nil
}

func (p *putting) putItem(i MonitorItem) {
	h, missing := p.monitorHost(i.Host)
	if p.fail(missing) || p.fail(p.owns(h)) || p.fail(collectable(&i, h)) {
		return
	}
	if RunsCommand(i.Key) && !i.Disabled {
		p.fail(p.mayCommand(h))
	}
	what := "item " + i.Key + " of host " + i.Host
	old, exists := stored[MonitorItem](p.txn, tableMonitorItems, i.key())
	old.By = i.By // another author alone is no change
	i.ID = p.id(what, old.ID, i.ID, taken[MonitorItem](p.txn, tableMonitorItems, byNumber, i.ID))
	p.store(tableMonitorItems, what, &i, &old, exists)
}

func (p *putting) putMacro(m MonitorMacro) {
	if _, missing := p.monitorHost(m.Host); m.Host != "" {
		p.fail(missing)
	}
	what := "macro " + m.Name
	old, exists := stored[MonitorMacro](p.txn, tableMonitorMacros, m.key())
	m.ID = p.id(what, old.ID, m.ID, taken[MonitorMacro](p.txn, tableMonitorMacros, byNumber, m.ID))
	p.store(tableMonitorMacros, what, &m, &old, exists)
}

func (r *MonitorRule) hasCheck(id uint64) bool {
	return slices.ContainsFunc(r.Checks, func(c MonitorCheck) bool { return c.ID == id })
}

func (p *putting) putRule(r MonitorRule) {
	_, missing := p.monitorProxy(r.Proxy)
	p.fail(missing)
	what := "discovery rule " + r.Name
	old, exists := stored[MonitorRule](p.txn, tableMonitorRules, r.key())
	r.ID = p.id(what, old.ID, r.ID, taken[MonitorRule](p.txn, tableMonitorRules, byNumber, r.ID))
	checks, rules := r.Checks, append(all[MonitorRule](p.Txn, tableMonitorRules, nil), &r)
	r.Checks = nil
	for _, c := range checks {
		var has uint64
		for _, o := range old.Checks {
			same := c.ID == o.ID || c.ID == 0 && c.Type == o.Type && c.Ports == o.Ports && c.Key == o.Key
			if same && !r.hasCheck(o.ID) {
				has = o.ID
				break
			}
		}
		c.ID = p.id("a check of "+what, has, c.ID, slices.ContainsFunc(rules, func(o *MonitorRule) bool { return o.hasCheck(c.ID) }))
		r.Checks = append(r.Checks, c)
	}
	if exists && !sameRow(&r, &old) { // the next scan finds again what still applies
		dropAll[Discovery](p.txn, tableDiscoveries, number(r.ID))
	}
	p.store(tableMonitorRules, what, &r, &old, exists)
}
