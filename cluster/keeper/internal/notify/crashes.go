package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
)

// crashes follows the event log.
type crashes struct {
	epoch, number uint64 // of the last event that was read
	recent        []*fsm.Event
}

func (c *crashes) read(v view) {
	events, _ := v.state.EventsAfter(c.epoch, c.number)
	for _, e := range events {
		c.epoch, c.number = e.Epoch, e.Number
		if e.Cause.Kind == fsm.EventCrash {
			c.recent = append(c.recent, e)
		}
	}
	c.recent = slices.DeleteFunc(c.recent, func(e *fsm.Event) bool { return v.now.Sub(display.Time(e.Time)).Abs() > newsFor })
}

// tellCrashes warns of each server that was back from a crash before any other incident told of it.
func (t *tracker) tellCrashes(ctx context.Context, v view) (failed error) {
	t.crashes.read(v)
	for _, e := range t.crashes.recent {
		for _, g := range v.state.Groups() {
			if slices.Contains(g.Datasources, e.Cause.From) {
				failed = errors.Join(failed, t.tellCrash(ctx, v, g, e))
			}
		}
	}
	return failed
}

func (t *tracker) tellCrash(ctx context.Context, v view, g *fsm.HostGroup, e *fsm.Event) error {
	server, host := e.Cause.From, incident.OfServer(v.state, e.Cause.From)
	row := t.incidentOf("crash/"+server, display.Time(e.Time))
	row.Group, row.Subject = g.Name, server
	covers := func(other *fsm.Incident) bool {
		oldWarning := other.Level == warning && other.Since < e.Time-int64(time.Minute)
		ofHost := other.Key == host || slices.Contains(other.Kinds, mark(host, warning))
		ofGroup := isAvailability(other) && other.Group == g.Name && time.Duration(other.Since-e.Time).Abs() < time.Minute
		related := other.Key == row.Key || other.Key == outageKey || ofHost && !oldWarning || ofGroup
		return related && (other.Ended == 0 || other.Ended >= e.Time)
	}
	// A failover, and findings that may still last, go first.
	settled := t.watched >= knowsAfter && v.now.Sub(display.Time(max(e.Time, g.LastEnd))) > confirmWithin+lookEvery
	found, audience := v.groups[g.Name].troubles[host], v.witnesses(g.Name, warning, e.Time)
	back := v.hears(row) && !v.awaitsWrites(row) && found.level == found.lasting()
	if !settled || !back || len(audience) == 0 || slices.ContainsFunc(t.stored(), covers) {
		return nil
	}
	name := display.Servers(v.state).Of(server)
	return t.raise(ctx, row, warning, receiver.Message{
		Title:       fmt.Sprintf("%s: %s has crashed, and runs again", v.titled(g.Name), name),
		Happened:    []string{fmt.Sprintf("Server %s of host group %s crashed at %s: %s.", name, g.Name, clock(e.Time), e.Cause.Detail)},
		Application: v.application(g.Name),
		Do:          []string{fmt.Sprintf("`zeroctl agent log %s --crash 1` shows the end of its error log.", name)},
	}, audience)
}
