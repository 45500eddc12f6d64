package fsm

import (
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/fsm/codec"
)

const (
	// maxMonitorTasks bounds checks and commands separately, so that checks never displace the record of a command.
	maxMonitorTasks = 500
	// resultGrace is how long after its TTL a sent command still waits for its result.
	resultGrace = time.Minute
	// keepFindings is the lifetime of a registration, and of a discovery that is down.
	keepFindings = 7 * 24 * time.Hour
)

func (k *MonitorTask) isCommand() bool { return k.Key == "" }

// open reports whether the task waits to be sent, or for its result.
func (k *MonitorTask) open() bool {
	return k.State == MonitorTaskPending || k.State == MonitorTaskSent && k.isCommand()
}

// Overdue reports whether ExpireMonitor would end the task at that time.
func (k *MonitorTask) Overdue(now int64) bool {
	limit := time.Duration(k.TTLS) * time.Second
	if k.State == MonitorTaskSent {
		limit += resultGrace
	}
	return k.open() && now-k.Created >= int64(limit)
}

// Overdue reports whether ExpireMonitor would remove the registration at that time.
func (r *Registration) Overdue(now int64) bool { return now-r.Since >= int64(keepFindings) }

// Overdue reports whether ExpireMonitor would remove the discovery at that time.
func (d *Discovery) Overdue(now int64) bool { return !d.Up && now-d.Since >= int64(keepFindings) }

func (t *txn) moveMonitorTask(k MonitorTask, state, output string) {
	k.State, k.Output, k.Updated = state, output, t.header.Time
	t.put(tableMonitorTasks, &k)
	t.noteMonitorTask(&k)
}

// aim returns the task with the current proxy and ids of its target, if the task may be sent.
func (t *txn) aim(k MonitorTask) (MonitorTask, *Refusal) {
	h, refusal := t.monitorHost(k.Host)
	switch {
	case refusal != nil:
		return k, refusal
	case h.Proxy == "":
		return k, refuse(CodeConflict, "host %s has no Zabbix proxy, and only a proxy runs tasks", h.Name)
	case h.Disabled:
		return k, refuse(CodeConflict, "host %s is disabled", h.Name)
	}
	k.Proxy, k.HostID, k.ItemID = h.Proxy, h.ID, 0
	if !k.isCommand() {
		item, refusal := t.monitorItem(k.Host, k.Key)
		switch {
		case refusal != nil:
			return k, refusal
		case item.Disabled || item.Type == ItemTrapper || item.Type == ItemActive:
			return k, refuse(CodeConflict, "the proxy does not poll item %s: the item is disabled, active or a trapper", k.Key)
		}
		k.ItemID = item.ID
	}
	if k.isCommand() || RunsCommand(k.Key) {
		return k, t.mayCommand(h)
	}
	return k, nil
}

// StartMonitorTask records a pending task. The result's data is the task's id in decimal.
type StartMonitorTask struct {
	Task MonitorTask // Host, Key or Command, TTLS, By and From
}

func (*StartMonitorTask) commandType() Type { return typeStartMonitorTask }

func (c *StartMonitorTask) apply(t *txn) ([]byte, *Refusal) {
	k, refusal := t.aim(c.Task)
	if refusal != nil {
		return nil, refusal
	}
	alike := slices.DeleteFunc(all[MonitorTask](t.Txn, tableMonitorTasks, nil), func(o *MonitorTask) bool { return o.isCommand() != k.isCommand() })
	if len(alike) >= maxMonitorTasks {
		oldest := slices.IndexFunc(alike, func(o *MonitorTask) bool { return !o.open() })
		if oldest < 0 {
			return nil, refuse(CodeRateLimited, "%d tasks are open, which is the limit: check that their proxies run", maxMonitorTasks)
		}
		t.drop(tableMonitorTasks, alike[oldest])
	}
	k.ID, k.Created = t.newMonitorID(), t.header.Time
	t.moveMonitorTask(k, MonitorTaskPending, "")
	return strconv.AppendUint(nil, k.ID, 10), nil
}

// ClaimMonitorTasks marks pending tasks as sent. The result's data is an encoded ClaimMonitorTasks with the
// tasks that the proposer may now send. A task fails if it has lost its target or its permission.
type ClaimMonitorTasks struct {
	Proxy string
	IDs   []uint64
}

func (*ClaimMonitorTasks) commandType() Type { return typeClaimMonitorTasks }

func (c *ClaimMonitorTasks) apply(t *txn) ([]byte, *Refusal) {
	won := ClaimMonitorTasks{Proxy: c.Proxy}
	for _, id := range c.IDs {
		k := first[MonitorTask](t.Txn, tableMonitorTasks, number(id))
		if k == nil || k.Proxy != c.Proxy || k.State != MonitorTaskPending {
			continue
		}
		switch now, refusal := t.aim(*k); {
		case k.Overdue(t.header.Time):
			t.moveMonitorTask(*k, MonitorTaskExpired, "")
		case refusal != nil:
			t.moveMonitorTask(*k, MonitorTaskFailed, "not sent: "+refusal.Msg)
		case now != *k:
			t.moveMonitorTask(*k, MonitorTaskFailed, "not sent: the target was moved or replaced")
		default:
			t.moveMonitorTask(*k, MonitorTaskSent, "")
			won.IDs = append(won.IDs, id)
		}
	}
	return codec.Append(nil, &won), nil
}

// doubtMonitorTasks ends the pending tasks of a restored state. The lost part of the log may have sent them.
func (t *txn) doubtMonitorTasks() {
	for _, k := range all[MonitorTask](t.Txn, tableMonitorTasks, nil) {
		if k.State == MonitorTaskPending {
			t.moveMonitorTask(*k, MonitorTaskUnknown, "the keepers were restored, and may have sent the task before")
		}
	}
}

// ExpireMonitor ends overdue tasks, and removes overdue registrations and discoveries.
type ExpireMonitor struct{}

func (*ExpireMonitor) commandType() Type { return typeExpireMonitor }

func (*ExpireMonitor) apply(t *txn) ([]byte, *Refusal) {
	now := t.header.Time
	for _, k := range all[MonitorTask](t.Txn, tableMonitorTasks, nil) {
		switch {
		case !k.Overdue(now):
		case k.State == MonitorTaskPending:
			t.moveMonitorTask(*k, MonitorTaskExpired, "")
		default:
			t.moveMonitorTask(*k, MonitorTaskUnknown, "")
		}
	}
	for _, r := range all[Registration](t.Txn, tableRegistrations, nil) {
		if r.Overdue(now) {
			t.drop(tableRegistrations, r)
		}
	}
	for _, d := range all[Discovery](t.Txn, tableDiscoveries, nil) {
		if d.Overdue(now) {
			t.drop(tableDiscoveries, d)
		}
	}
	return nil, nil
}
