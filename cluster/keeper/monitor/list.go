package monitor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// listing is one page in the making.
type listing struct {
	state    *fsm.State
	want     api.MonitorListRequest
	rowsLeft int
	last     string // the cursor of the last row taken
	answer   api.MonitorListAnswer
}

func (f *Feature) list(ctx context.Context, c *rpc.Request[api.MonitorListRequest]) (_ *api.MonitorListAnswer, err error) {
	l := listing{want: c.Body}
	if l.rowsLeft, err = feature.Limit(c.Body.Page); err != nil {
		return nil, err
	}
	if l.state, err = feature.Read(ctx, f.env, c); err != nil {
		return nil, err
	}
	var heard map[string]api.MonitorContact
	switch c.Body.Kind {
	case api.MonitorKindProxy:
		heard, _, l.answer.Silent = f.allContacts(ctx)
		l.proxies(heard)
	case api.MonitorKindUnknown:
		_, heard, l.answer.Silent = f.allContacts(ctx)
		l.unknown(heard)
	case api.MonitorKindHost:
		l.hosts(f.silence.names())
	case api.MonitorKindItem:
		l.items()
	case api.MonitorKindMacro:
		l.macros()
	case api.MonitorKindRule:
		l.rules()
	case api.MonitorKindRegistration:
		l.registrations()
	case api.MonitorKindDiscovery:
		l.discoveries()
	case api.MonitorKindTask:
		l.tasks()
	default:
		return nil, api.Errorf(api.BadRequest, "monitoring has no kind %.40q", c.Body.Kind)
	}
	return &l.answer, nil
}

func matches(filter, value string) bool { return filter == "" || filter == value }

// takes reports whether a row belongs on the page. The rows must come in the order of their keys.
// The cursor's own row need not exist any more.
func (l *listing) takes(proxy, host, name string, key ...string) bool {
	if !matches(l.want.Proxy, proxy) || !matches(l.want.Host, host) || !matches(l.want.Name, name) {
		return false
	}
	cursor := strings.Join(key, "\x00")
	if cursor <= l.want.Cursor {
		return false
	}
	if l.rowsLeft == 0 {
		l.answer.Next = l.last
		return false
	}
	l.rowsLeft, l.last = l.rowsLeft-1, cursor
	return true
}

// sortable is a key part that sorts as the number does.
func sortable(n uint64) string { return fmt.Sprintf("%016x", n) }

// eachHost yields the hosts that can contribute to the page.
func (l *listing) eachHost(yield func(*fsm.MonitorHost) bool) {
	from, _, _ := strings.Cut(l.want.Cursor, "\x00")
	for _, h := range l.state.MonitorHosts() {
		if h.Name < from || !matches(l.want.Host, h.Name) {
			continue
		}
		if l.answer.Next != "" || !yield(h) {
			return
		}
	}
}

func (l *listing) proxies(heard map[string]api.MonitorContact) {
	for _, p := range l.state.MonitorProxies() {
		if l.takes(p.Name, "", p.Name, p.Name) {
			l.answer.Proxies = append(l.answer.Proxies, api.MonitorProxyView{MonitorProxy: api.MonitorProxy(*p), Hosts: len(l.state.MonitorHostsOf(p.Name)), Contact: heard[p.Name]})
		}
	}
}

func (l *listing) unknown(heard map[string]api.MonitorContact) {
	for _, key := range slices.Sorted(maps.Keys(heard)) {
		if c := heard[key]; l.takes(c.Name, c.Name, c.Name, key) {
			l.answer.Unknown = append(l.answer.Unknown, c)
		}
	}
}

// hosts shows the availability behind a silent proxy as unknown, because the last report would look current.
func (l *listing) hosts(silent []string) {
	for h := range l.eachHost {
		if l.takes(h.Proxy, h.Name, h.Name, h.Name) {
			a := h.Availability
			if slices.Contains(silent, h.Proxy) {
				a = fsm.Availability{Error: silenceText(h.Proxy)}
			}
			l.answer.Hosts = append(l.answer.Hosts, api.MonitorHostView{
				MonitorHost: api.MonitorHost{ID: h.ID, Name: h.Name, Proxy: h.Proxy, InterfaceID: h.InterfaceID, Address: h.Address, Allow: h.Allow, Datasource: h.Datasource, Disabled: h.Disabled},
				Own:         h.Own, Items: len(l.state.MonitorItems(h.Name)),
				Availability: api.MonitorAvailability.Name(a.State), Error: a.Error, Since: timeOf(a.Since),
			})
		}
	}
}

func (l *listing) items() {
	for h := range l.eachHost {
		for _, i := range l.state.MonitorItems(h.Name) {
			if l.takes(h.Proxy, h.Name, i.Key, h.Name, i.Key) {
				l.answer.Items = append(l.answer.Items, api.MonitorItem{
					ID: i.ID, Host: i.Host, Key: i.Key, Type: api.MonitorItemTypes.Name(i.Type), ValueType: api.MonitorValueTypes.Name(i.ValueType),
					DelayS: i.DelayS, TimeoutS: i.TimeoutS, Disabled: i.Disabled, Steps: convert(i.Steps, viewStep), By: i.By,
				})
			}
		}
	}
}

func viewStep(s fsm.MonitorStep) api.MonitorStep {
	view := api.MonitorStep{Type: api.MonitorStepTypes.Name(s.Type)}
	if s.Params != "" {
		view.Params = strings.Split(s.Params, "\n")
	}
	return view
}

func (l *listing) macros() {
	add := func(proxy, host string) {
		for _, m := range l.state.MonitorMacros(host) {
			if l.takes(proxy, host, m.Name, host, m.Name) {
				l.answer.Macros = append(l.answer.Macros, api.MonitorMacro(*m))
			}
		}
	}
	add("", "")
	for h := range l.eachHost {
		add(h.Proxy, h.Name)
	}
}

func (l *listing) rules() {
	for _, r := range l.state.MonitorRules() {
		if l.takes(r.Proxy, "", r.Name, r.Name) {
			l.answer.Rules = append(l.answer.Rules, api.MonitorRule{ID: r.ID, Name: r.Name, Proxy: r.Proxy, Range: r.Range, DelayS: r.DelayS, Checks: convert(r.Checks, viewCheck)})
		}
	}
}

func viewCheck(c fsm.MonitorCheck) api.MonitorCheck {
	return api.MonitorCheck{ID: c.ID, Type: api.MonitorCheckTypes.Name(c.Type), Ports: c.Ports, Key: c.Key}
}

func (l *listing) registrations() {
	for _, r := range l.state.Registrations() {
		if l.takes(r.Proxy, r.Host, r.Host, r.Proxy, r.Host, r.IP) {
			l.answer.Registrations = append(l.answer.Registrations, api.MonitorRegistration{
				Host: r.Host, Proxy: r.Proxy, IP: r.IP, DNS: r.DNS, Port: r.Port, Metadata: r.Metadata, Since: timeOf(r.Since), Known: l.state.MonitorHost(r.Host) != nil,
			})
		}
	}
}

func (l *listing) discoveries() {
	for _, d := range l.state.Discoveries() {
		rule := l.state.MonitorRule(d.Rule)
		if !l.takes(rule.Proxy, d.IP, rule.Name, sortable(d.Rule), d.IP, sortable(d.Check), sortable(uint64(d.Port))) {
			continue
		}
		view := api.MonitorDiscovery{Rule: rule.Name, Proxy: rule.Proxy, IP: d.IP, DNS: d.DNS, Port: d.Port, Value: d.Value, Up: d.Up, Since: timeOf(d.Since)}
		for _, c := range rule.Checks {
			if c.ID == d.Check {
				view.Check = viewCheck(c).Type
			}
		}
		l.answer.Discoveries = append(l.answer.Discoveries, view)
	}
}

func (l *listing) tasks() {
	for _, k := range slices.Backward(l.state.MonitorTasks()) {
		if l.takes(k.Proxy, k.Host, strconv.FormatUint(k.ID, 10), sortable(^k.ID)) {
			l.answer.Tasks = append(l.answer.Tasks, viewTask(k))
		}
	}
}

// timeOf converts a stored time. 0 gives the zero time.
func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}
