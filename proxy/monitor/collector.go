package monitor

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/zabbix"
)

// collector turns surveys of the fleet into the values of the plan's items.
type collector struct {
	surveyor *surveyor
	buffer   *buffer
	outbox   *outbox
	metrics  *metrics
	refresh  time.Duration

	mu   sync.Mutex
	plan plan
	// periods holds the number of the interval in which each item was last collected.
	// Items with equal intervals thus share a survey, and collection continues after the clock is set back.
	periods map[uint64]int64
}

func newCollector(cfg Config, b *buffer, o *outbox, m *metrics) *collector {
	return &collector{surveyor: newSurveyor(cfg), buffer: b, outbox: o, metrics: m, refresh: cfg.Refresh}
}

func (c *collector) follow(p plan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	periods := map[uint64]int64{}
	for _, h := range p {
		for _, it := range h.Items {
			periods[it.ID] = c.periods[it.ID]
		}
	}
	c.plan, c.periods = p, periods
	c.metrics.items.Set(float64(len(periods)))
}

// checkNow makes an item due.
func (c *collector) checkNow(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.periods, id)
}

// takeDue returns the plan and its due items, which then count as collected.
func (c *collector) takeDue(now time.Time) (plan, map[uint64]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := map[uint64]bool{}
	for _, h := range c.plan {
		for _, it := range h.Items {
			if period := now.Unix() / max(it.Seconds, 1); period != c.periods[it.ID] {
				c.periods[it.ID], due[it.ID] = period, true
			}
		}
	}
	return c.plan, due
}

// run looks for due items at each full second. Without due items it still surveys the fleet, to register new hosts.
func (c *collector) run(ctx context.Context) {
	var surveyed time.Time
	for pause := time.Duration(0); wait.Sleep(ctx, pause); pause = time.Second - time.Duration(time.Now().Nanosecond()) {
		now := time.Now()
		p, due := c.takeDue(now)
		if len(due) == 0 && now.Sub(surveyed) < c.refresh {
			continue
		}
		surveyed = now
		if s := c.surveyor.survey(ctx); ctx.Err() == nil { // an interrupted survey would report the fleet as down
			c.record(s, p, due, now)
		}
	}
}

func (c *collector) record(s survey, p plan, due map[uint64]bool, now time.Time) {
	var values []zabbix.Value
	var availability []zabbix.Availability
	unsupported := 0
	for name, h := range p {
		found := s.find(name)
		for _, id := range h.Interfaces {
			availability = append(availability, zabbix.Availability{InterfaceID: id, Available: found.available, Error: found.cause})
		}
		for _, it := range h.Items {
			text, state := found.read(it)
			if state == zabbix.NotSupported {
				unsupported++
			}
			if due[it.ID] && text != "" {
				values = append(values, zabbix.Value{ItemID: it.ID, Clock: now.Unix(), NS: int32(now.Nanosecond()), State: state, Value: &text})
			}
		}
	}
	var registrations []zabbix.Registration
	for name, found := range s.subjects {
		if _, known := p[name]; !known {
			registrations = append(registrations, found.registration(name))
		}
	}
	c.metrics.unsupported.Set(float64(unsupported))
	c.outbox.announce(availability, registrations)
	c.buffer.add(values)
}
