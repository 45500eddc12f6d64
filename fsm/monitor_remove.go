package fsm

// RemoveMonitor removes one monitoring object.
type RemoveMonitor struct {
	Kind string // proxy, host, item, macro, rule or registration
	Host string // of an item or a macro
	Name string // an item's key, or a registration's host
}

func (*RemoveMonitor) commandType() Type { return typeRemoveMonitor }

func (c *RemoveMonitor) apply(t *txn) ([]byte, *Refusal) {
	var found, items int // rows removed
	switch c.Kind {
	case "proxy":
		if refusal := t.proxyInUse(c.Name); refusal != nil {
			return nil, refusal
		}
		found = dropAll[MonitorProxy](t, tableMonitorProxies, key(c.Name))
		dropAll[Registration](t, tableRegistrations, key(c.Name))
	case "host":
		found = dropAll[MonitorHost](t, tableMonitorHosts, key(c.Name))
		items = dropAll[MonitorItem](t, tableMonitorItems, key(c.Name))
		dropAll[MonitorMacro](t, tableMonitorMacros, key(c.Name))
	case "item":
		found = dropAll[MonitorItem](t, tableMonitorItems, key(c.Host, c.Name))
		items = found
	case "macro":
		found = dropAll[MonitorMacro](t, tableMonitorMacros, key(c.Host, c.Name))
	case "rule":
		if r := first[MonitorRule](t.Txn, tableMonitorRules, key(c.Name)); r != nil {
			found++
			t.drop(tableMonitorRules, r)
			dropAll[Discovery](t, tableDiscoveries, number(r.ID))
		}
	case "registration":
		for _, r := range all[Registration](t.Txn, tableRegistrations, nil) {
			if r.Host == c.Name {
				found++
				t.drop(tableRegistrations, r)
			}
		}
	default:
		return nil, refuse(CodeBadRequest, "cannot remove a %q: want proxy, host, item, macro, rule or registration", c.Kind)
	}
	switch {
	case found == 0 && c.Host != "":
		return nil, refuse(CodeKeyMissing, "host %q has no %s %q", c.Host, c.Kind, c.Name)
	case found == 0:
		return nil, refuse(CodeKeyMissing, "monitoring has no %s %q", c.Kind, c.Name)
	}
	t.reviseMonitor(-items)
	return nil, nil
}

func (t *txn) proxyInUse(name string) *Refusal {
	if hosts := allBy[MonitorHost](t.Txn, tableMonitorHosts, byProxy, key(name)); len(hosts) > 0 {
		return refuse(CodeConflict, "Zabbix proxy %s still monitors host %s (%d in all): move or remove its hosts first", name, hosts[0].Name, len(hosts))
	}
	for _, r := range all[MonitorRule](t.Txn, tableMonitorRules, nil) {
		if r.Proxy == name {
			return refuse(CodeConflict, "Zabbix proxy %s still runs discovery rule %s: move or remove the rule first", name, r.Name)
		}
	}
	return nil
}

// dropAll removes the rows whose key has that prefix, and counts them.
func dropAll[T any](t *txn, table string, prefix []byte) int {
	rows := all[T](t.Txn, table, prefix)
	for _, row := range rows {
		t.drop(table, row)
	}
	return len(rows)
}
