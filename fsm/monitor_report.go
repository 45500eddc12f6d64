package fsm

import (
	"slices"
	"strings"
	"sync"
)

const (
	maxRegistrations       = 10_000
	maxDirectRegistrations = 1000 // any caller can register, and must not crowd out the proxies' agents
	maxDiscoveries         = 20_000

	maxReportText = 255 // bytes
	maxTaskOutput = 16 << 10
)

// Len counts the report's records.
func (r MonitorReport) Len() int {
	return len(r.Interfaces) + len(r.Registrations) + len(r.Discoveries) + len(r.Results)
}

// Sift returns the records that would change the state, with long texts cut. dropped counts the records that
// are invalid, belong to another proxy or find their table full.
func (s *State) Sift(r MonitorReport) (changes MonitorReport, dropped int) {
	return (&txn{Txn: s.txn()}).sift(r)
}

// recordEffect is what becomes of one record.
type recordEffect int

const (
	recordChanges recordEffect = iota
	recordKnown
	recordDropped
)

func changesIf(differs bool) recordEffect {
	if differs {
		return recordChanges
	}
	return recordKnown
}

// sieve judges the records of one report.
type sieve struct {
	*txn
	proxy                      string
	registrations, discoveries func() recordEffect // each call takes the room for one new row
}

func (t *txn) sift(r MonitorReport) (changes MonitorReport, dropped int) {
	if _, missing := t.monitorProxy(r.Proxy); missing != nil && r.Proxy != "" || t.meta().MonitorRevision == 0 {
		return changes, r.Len()
	}
	s := sieve{txn: t, proxy: r.Proxy}
	s.discoveries = room(func() int { return maxDiscoveries - t.count(tableDiscoveries, maxDiscoveries) })
	s.registrations = room(func() int {
		free := maxRegistrations - t.count(tableRegistrations, maxRegistrations)
		if r.Proxy == "" {
			free = min(free, maxDirectRegistrations-len(all[Registration](t.Txn, tableRegistrations, key(""))))
		}
		return free
	})
	changes = MonitorReport{
		Proxy:         r.Proxy,
		Interfaces:    siftList(r.Interfaces, &dropped, func(i *InterfaceReport) []byte { return number(i.ID) }, s.availability),
		Registrations: siftList(r.Registrations, &dropped, (*Registration).key, s.registration),
		Discoveries:   siftList(r.Discoveries, &dropped, (*Discovery).key, s.discovery),
		Results:       siftList(r.Results, &dropped, func(r *MonitorResult) []byte { return number(r.Task) }, s.result),
	}
	return changes, dropped
}

// room hands out a table's free rows. It counts them on first use, because most reports add none.
func room(count func() int) func() recordEffect {
	free, used := sync.OnceValue(count), 0
	return func() recordEffect {
		if used++; used > free() {
			return recordDropped
		}
		return recordChanges
	}
}

// siftList judges a copy of the last record for each key.
func siftList[T any](records []T, dropped *int, keyOf func(*T) []byte, judge func(*T) recordEffect) (changes []T) {
	seen := map[string]bool{}
	for _, record := range slices.Backward(records) {
		k := string(keyOf(&record))
		if seen[k] {
			continue
		}
		seen[k] = true
		switch judge(&record) {
		case recordChanges:
			changes = append(changes, record)
		case recordDropped:
			*dropped++
		case recordKnown: // already stored
		}
	}
	return changes
}

// cut returns valid UTF-8 of at most that many bytes. An ellipsis marks the loss.
func cut(s string, most int) string {
	if len(s) > most {
		s = s[:most-len("…")] + "…"
	}
	return strings.ToValidUTF8(s, "")
}

func (s sieve) availability(i *InterfaceReport) recordEffect {
	h := firstBy[MonitorHost](s.Txn, tableMonitorHosts, byInterface, number(i.ID))
	if h == nil || h.Proxy != s.proxy || s.proxy == "" || i.State < AvailabilityUnknown || i.State > Unavailable {
		return recordDropped
	}
	i.Error = cut(i.Error, maxReportText)
	return changesIf(!h.Disabled && (i.State != h.Availability.State || i.Error != h.Availability.Error))
}

func (s sieve) registration(r *Registration) recordEffect {
	if r.Host == "" || len(r.Host) > maxReportText || len(r.IP) > maxReportText {
		return recordDropped
	}
	r.Proxy, r.DNS, r.Metadata = s.proxy, cut(r.DNS, maxReportText), cut(r.Metadata, maxReportText)
	old := first[Registration](s.Txn, tableRegistrations, r.key())
	if old == nil {
		return s.registrations()
	}
	r.Since = old.Since
	return changesIf(*r != *old)
}

func (s sieve) discovery(d *Discovery) recordEffect {
	rule := firstBy[MonitorRule](s.Txn, tableMonitorRules, byNumber, number(d.Rule))
	assigned := rule != nil && rule.Proxy == s.proxy && (d.Check == 0 || rule.hasCheck(d.Check))
	validIP := d.IP != "" && len(d.IP) <= maxReportText
	if !assigned || !validIP {
		return recordDropped
	}
	d.DNS, d.Value = cut(d.DNS, maxReportText), cut(d.Value, maxReportText)
	switch old := first[Discovery](s.Txn, tableDiscoveries, d.key()); {
	case old != nil: // a value such as the uptime differs in every scan
		return changesIf(d.Up != old.Up || d.DNS != old.DNS)
	case d.Up:
		return s.discoveries()
	}
	return recordKnown // most addresses of a range were never up
}

func (s sieve) result(r *MonitorResult) recordEffect {
	k := first[MonitorTask](s.Txn, tableMonitorTasks, number(r.Task))
	if k == nil || k.Proxy != s.proxy || k.State == MonitorTaskPending {
		return recordDropped
	}
	r.Output = cut(r.Output, maxTaskOutput)
	return changesIf(k.open() || k.State == MonitorTaskUnknown)
}

// RecordMonitorReport stores the changes of a report. It skips a bad record, which must not block its proxy.
type RecordMonitorReport struct {
	Report MonitorReport
}

func (*RecordMonitorReport) commandType() Type { return typeRecordMonitorReport }

func (c *RecordMonitorReport) apply(t *txn) ([]byte, *Refusal) {
	changes, _ := t.sift(c.Report)
	for _, i := range changes.Interfaces {
		h := *firstBy[MonitorHost](t.Txn, tableMonitorHosts, byInterface, number(i.ID))
		if h.Availability.State != i.State {
			h.Availability.Since = t.header.Time
		}
		h.Availability.State, h.Availability.Error = i.State, i.Error
		t.put(tableMonitorHosts, &h)
	}
	for _, r := range changes.Registrations {
		r.Since = t.header.Time
		t.put(tableRegistrations, &r)
	}
	for _, d := range changes.Discoveries {
		d.Since = t.header.Time
		t.put(tableDiscoveries, &d)
	}
	for _, r := range changes.Results {
		state := MonitorTaskDone
		if r.Failed {
			state = MonitorTaskFailed
		}
		t.moveMonitorTask(*first[MonitorTask](t.Txn, tableMonitorTasks, number(r.Task)), state, r.Output)
	}
	return nil, nil
}
