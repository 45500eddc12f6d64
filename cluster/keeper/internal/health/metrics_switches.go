package health

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/fsm"
)

// Every keeper exports the two counters. Only the leader exports the gauges.
var (
	metricSwitches = groupMetric("zero_keeper_switches_total", "Switches that ended since this keeper started, under any leader.", "kind", "outcome")
	metricHookRuns = prometheus.NewDesc("zero_keeper_hook_runs_total", "Hook results recorded since this keeper started, under any leader.", []string{"hook", "outcome"}, nil)

	metricSwitchOpen  = groupMetric("zero_keeper_switch_open_seconds", "Age of the open switch; 0 when no switch is open.")
	metricSwitchEnded = groupMetric("zero_keeper_switch_end_timestamp_seconds",
		"When the newest switch of this kind and outcome ended, in unix time.", "kind", "outcome")
	metricLastSwitch   = groupMetric("zero_keeper_switch_last_info", "Always 1; the labels describe the switch that ended last.", "kind", "outcome")
	metricLastDuration = groupMetric("zero_keeper_switch_last_duration_seconds", "How long the last switch took.")
	metricLastBlackout = groupMetric("zero_keeper_switch_last_blackout_seconds", "How long the last switch held writes.")
	metricHookFailed   = prometheus.NewDesc("zero_keeper_hook_failure_timestamp_seconds", "When the hook's newest failure was recorded, in unix time; 0 when none is on record.", []string{"hook"}, nil)
)

type switchSeries struct{ group, kind, outcome string }

type hookSeries struct {
	name string
	ok   bool
}

// switchCounts turns the switch records into counters. The state drops old records,
// so a count of the records could fall. Each scrape therefore adds only what is new.
type switchCounts struct {
	since int64 // older events do not count: a restarted keeper replays its log

	mu       sync.Mutex
	seen     map[string]*fsm.Switch // the records at the previous scrape, by ID
	switches map[switchSeries]float64
	hooks    map[hookSeries]float64
}

// export updates and exports the counters. It returns the state that it read, and that state's switches.
// Every series exists from the start, because increase() misses a series that appears with the value 1.
func (c *switchCounts) export(out samples, store feature.Store, specs []hook.Spec) (*fsm.State, []*fsm.Switch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := store.State() // under the lock: concurrent scrapes must see states in order
	records := state.Switches()
	c.add(records)
	for _, g := range state.Groups() {
		for _, kind := range []string{fsm.KindPlanned, fsm.KindFailover} {
			for _, outcome := range []string{fsm.StateDone, fsm.StateRolledBack, fsm.StateSuperseded} {
				out.counter(metricSwitches, c.switches[switchSeries{g.Name, kind, outcome}], g.Name, kind, outcome)
			}
		}
	}
	for _, spec := range specs {
		out.counter(metricHookRuns, c.hooks[hookSeries{spec.Name, true}], spec.Name, "ok")
		out.counter(metricHookRuns, c.hooks[hookSeries{spec.Name, false}], spec.Name, "failed")
	}
	return state, records
}

func (c *switchCounts) add(records []*fsm.Switch) {
	if c.seen == nil {
		c.switches, c.hooks = map[switchSeries]float64{}, map[hookSeries]float64{}
	}
	seen := make(map[string]*fsm.Switch, len(records))
	for _, s := range records {
		was := c.seen[s.ID]
		seen[s.ID] = s
		if !s.IsOpen() && (was == nil || was.IsOpen()) && lastTime(s) >= c.since {
			c.switches[switchSeries{s.Group, s.Kind, s.State}]++
		}
		for i, r := range s.Hooks {
			if (was == nil || i >= len(was.Hooks)) && r.Time >= c.since {
				c.hooks[hookSeries{r.Hook, r.OK}]++
			}
		}
	}
	c.seen = seen
}

// switches exports a group's open switch and its last one.
func (c *collector) switches(out samples, state *fsm.State, g *fsm.HostGroup) {
	var age time.Duration
	if s := state.Switch(g.OpenSwitch); s != nil {
		// The age stays above 0 even when the previous leader's clock was ahead.
		age = max(time.Duration(c.r.Env.Now().UnixNano()-s.Steps[0].Time), time.Millisecond)
	}
	out.gauge(metricSwitchOpen, age.Seconds(), g.Name)
	if s := state.Switch(g.LastSwitch); s != nil {
		view := c.r.viewSwitch(state, s)
		out.gauge(metricLastSwitch, 1, g.Name, s.Kind, s.State)
		out.gauge(metricLastDuration, view.TotalMS/1000, g.Name)
		out.gauge(metricLastBlackout, view.BlackoutMS/1000, g.Name)
	}
}

// history exports when switches last ended and hooks last failed. Alerts use these times
// instead of the counters, because a keeper that was cut off counts an event late.
func (c *collector) history(out samples, state *fsm.State, records []*fsm.Switch) {
	ends, failures := map[switchSeries]int64{}, map[string]int64{}
	for _, s := range records {
		if key := (switchSeries{s.Group, s.Kind, s.State}); !s.IsOpen() {
			ends[key] = max(ends[key], lastTime(s))
		}
		for _, r := range s.Hooks {
			if !r.OK {
				failures[r.Hook] = max(failures[r.Hook], r.Time)
			}
		}
	}
	for key, at := range ends {
		if g := state.Group(key.group); g != nil && !g.Removed {
			out.gauge(metricSwitchEnded, time.Duration(at).Seconds(), key.group, key.kind, key.outcome)
		}
	}
	for _, spec := range c.r.Hooks {
		out.gauge(metricHookFailed, time.Duration(failures[spec.Name]).Seconds(), spec.Name)
	}
}

func lastTime(s *fsm.Switch) int64 { return s.Steps[len(s.Steps)-1].Time }
