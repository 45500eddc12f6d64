package fsm

// MonitorLevel is the feature level of monitoring.
const MonitorLevel = 7

func (p *MonitorProxy) key() []byte { return key(p.Name) }
func (h *MonitorHost) key() []byte  { return key(h.Name) }
func (i *MonitorItem) key() []byte  { return key(i.Host, i.Key) }
func (m *MonitorMacro) key() []byte { return key(m.Host, m.Name) }
func (r *MonitorRule) key() []byte  { return key(r.Name) }
func (k *MonitorTask) key() []byte  { return number(k.ID) }
func (r *Registration) key() []byte { return key(r.Proxy, r.Host, r.IP) }

func (d *Discovery) key() []byte {
	return append(number(d.Rule), key(d.IP, string(number(d.Check)), string(number(uint64(d.Port))))...)
}

// MonitorRevision changes with every proxy, host, item, macro and rule, but not with availability.
// It is 0 until monitoring is first used.
func (s *State) MonitorRevision() uint64 { return s.meta().MonitorRevision }

// MonitorProxies are the Zabbix proxies, by name.
func (s *State) MonitorProxies() []*MonitorProxy {
	return all[MonitorProxy](s.txn(), tableMonitorProxies, nil)
}

// MonitorProxy is one Zabbix proxy, nil when unknown.
func (s *State) MonitorProxy(name string) *MonitorProxy {
	return first[MonitorProxy](s.txn(), tableMonitorProxies, key(name))
}

// MonitorHosts are the monitored hosts, by name.
func (s *State) MonitorHosts() []*MonitorHost {
	return all[MonitorHost](s.txn(), tableMonitorHosts, nil)
}

// MonitorHostsOf returns a proxy's hosts, by name.
func (s *State) MonitorHostsOf(proxy string) []*MonitorHost {
	return allBy[MonitorHost](s.txn(), tableMonitorHosts, byProxy, key(proxy))
}

// MonitorHostsAt returns the hosts that name a datasource.
func (s *State) MonitorHostsAt(datasource string) []*MonitorHost {
	return allBy[MonitorHost](s.txn(), tableMonitorHosts, byDatasource, key(datasource))
}

// MonitorHost is one host, nil when unknown.
func (s *State) MonitorHost(name string) *MonitorHost {
	return first[MonitorHost](s.txn(), tableMonitorHosts, key(name))
}

// MonitorInterface is the host with that interface, nil when unknown.
func (s *State) MonitorInterface(id uint64) *MonitorHost {
	return firstBy[MonitorHost](s.txn(), tableMonitorHosts, byInterface, number(id))
}

// MonitorItems are a host's items, by key.
func (s *State) MonitorItems(host string) []*MonitorItem {
	return all[MonitorItem](s.txn(), tableMonitorItems, key(host))
}

// MonitorItem is one item, nil when unknown.
func (s *State) MonitorItem(id uint64) *MonitorItem {
	return firstBy[MonitorItem](s.txn(), tableMonitorItems, byNumber, number(id))
}

// MonitorItemByKey is one item of a host, nil when unknown.
func (s *State) MonitorItemByKey(host, itemKey string) *MonitorItem {
	return first[MonitorItem](s.txn(), tableMonitorItems, key(host, itemKey))
}

// MonitorMacros are a host's own macros, by name. An empty host selects the global macros.
func (s *State) MonitorMacros(host string) []*MonitorMacro {
	return all[MonitorMacro](s.txn(), tableMonitorMacros, key(host))
}

// MonitorRules are the discovery rules, by name.
func (s *State) MonitorRules() []*MonitorRule {
	return all[MonitorRule](s.txn(), tableMonitorRules, nil)
}

// MonitorRule is one discovery rule, nil when unknown.
func (s *State) MonitorRule(id uint64) *MonitorRule {
	return firstBy[MonitorRule](s.txn(), tableMonitorRules, byNumber, number(id))
}

// Registrations are the registered agents, by proxy, host and IP address.
func (s *State) Registrations() []*Registration {
	return all[Registration](s.txn(), tableRegistrations, nil)
}

// Discoveries are the findings of all rules, by rule id, IP address, check and port.
func (s *State) Discoveries() []*Discovery { return all[Discovery](s.txn(), tableDiscoveries, nil) }

// MonitorTasks are the monitoring tasks, oldest first.
func (s *State) MonitorTasks() []*MonitorTask {
	return all[MonitorTask](s.txn(), tableMonitorTasks, nil)
}

// MonitorTask is one monitoring task, nil when unknown.
func (s *State) MonitorTask(id uint64) *MonitorTask {
	return first[MonitorTask](s.txn(), tableMonitorTasks, number(id))
}

// PendingMonitorTasks are the tasks that wait to be sent to a proxy, oldest first.
func (s *State) PendingMonitorTasks(proxy string) []*MonitorTask {
	return allBy[MonitorTask](s.txn(), tableMonitorTasks, byProxy, key(proxy, MonitorTaskPending))
}
