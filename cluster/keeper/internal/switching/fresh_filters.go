package switching

import (
	"cmp"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// freshFilters is the Presence of one switch. A heartbeat's filters may be seconds old, so those in an agent's answer to an order
// replace them for the rest of the switch (R38). Older agents answer without filters.
type freshFilters struct {
	Presence
	readings sync.Map // by address: the newest api.FilterReading
}

// note takes the filters from the answer to an order.
func (f *freshFilters) note(address string, answer api.AgentState) {
	if answer.Filters != nil {
		f.readings.Store(address, *answer.Filters)
	}
}

func (f *freshFilters) reading(address string) (api.FilterReading, bool) {
	stored, _ := f.readings.Load(address)
	reading, ok := stored.(api.FilterReading)
	return reading, ok
}

// Agent implements Presence.
func (f *freshFilters) Agent(address string) fleet.AgentBeat {
	beat := f.Presence.Agent(address)
	if reading, ok := f.reading(address); ok && reading.Error == "" {
		var view api.ClientView
		if beat.Clients != nil {
			view = *beat.Clients
		}
		view.Filters = reading.Filters
		beat.Clients = &view
	}
	return beat
}

// unread says why a replica's filters are unknown, or returns "".
func (f *freshFilters) unread(address string) string {
	if reading, _ := f.reading(address); reading.Error != "" {
		return "its replication filters cannot be read: " + reading.Error
	}
	return ""
}

// barredForRows says why its filters, or rows that it lacks, keep a replica from becoming the primary in this switch, or returns "".
func (d *driver) barredForRows(s *fsm.Switch, address string) string {
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil {
		return ""
	}
	verdict := eligibility.Judge(eligibility.Failover, d.survey.describe(state, g, address)).Without(waivedBy(s)...)
	why := cmp.Or(verdict.Reason(eligibility.LacksRows), verdict.Reason(eligibility.OwnFilters)).Text
	if refusesFiltered(s) {
		return cmp.Or(why, d.filters.unread(address)) // R38
	}
	return why
}
