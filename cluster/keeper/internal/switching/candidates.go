package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/verdict"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// contenders lists a group's member replicas as their heartbeats describe them. With joining it includes joining replicas.
func (v Survey) contenders(g *fsm.HostGroup, joining bool) []contender {
	var list []contender
	state, primary := v.Env.Store.State(), g.Datasources[g.Writable]
	for _, address := range g.Datasources {
		if r := g.Replica(address); address == primary || r != fsm.ReplicaMember && !(joining && r == fsm.ReplicaJoining) { // R17
			continue
		}
		beat := v.Presence.Agent(address)
		c := contender{address: address, stopped: true, received: beat.Received, applied: beat.Applied}
		if g.IsMySQL() {
			c.highWater = beat.HighWater // for screenErrants
		} else if c.received == "" && beat.Source != "" {
			c.received = beat.Applied // Gtid_IO_Pos is empty after a restart; the failover reads the relay log before it chooses
		}
		v.rank(&c, state, g.Settings, primary)
		switch {
		case !beat.Fresh():
			c.stopped, c.excluded = false, "its agent is silent"
		case beat.Dead || beat.MySQL.Status == 0 && beat.Received == "":
			c.excluded = "its server does not answer"
		case time.Duration(beat.StalledMS)*time.Millisecond > v.Times.Lease: // volumes often fill up together
			c.excluded = "its own commits stand still"
		case beat.Unfit != "": // not Alarm: every replica of a dead primary has an alarm
			c.excluded = beat.Unfit
		}
		if c.excluded != "" {
			c.noSource = c.excluded
		} else if beat.Stopping != "" {
			c.excluded = isStopping
		} else if slices.Contains(g.Settings.Never, address) {
			c.excluded = inNever
		}
		list = append(list, c)
	}
	v.screenErrants(g, list)
	screenFiltered(list, g.Settings.Policy)
	return list
}

// preferred returns an address's index in the prefer list, or the list's length.
func preferred(s fsm.Settings, address string) int {
	if i := slices.Index(s.Prefer, address); i >= 0 {
		return i
	}
	return len(s.Prefer)
}

// provisional chooses a new primary from heartbeats. The final choice follows when all replicas have stopped receiving.
func (v Survey) provisional(g *fsm.HostGroup, joining bool) (int, error) {
	list := v.contenders(g, joining)
	if len(list) == 0 {
		return 0, api.Errorf(api.NoCandidate, "no replica can become the primary: %s", v.whyNoMember(g))
	}
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	if err != nil {
		return 0, err
	}
	return slices.Index(g.Datasources, found.address), nil
}

// choiceSoFar records the provisional choice.
func (v Survey) choiceSoFar(g *fsm.HostGroup, joining bool) fsm.Check {
	list := v.contenders(g, joining)
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	check := choiceCheck(list, found)
	check.Rule += " (as it stands)"
	if err != nil {
		check.OK, check.Detail = false, display.Line(err)
	}
	return check
}

// rank fills in a contender's preference, zone, lag, fitness for clients, and part in a catch-up.
func (v Survey) rank(c *contender, state *fsm.State, settings fsm.Settings, from string) {
	c.prefer = preferred(settings, c.address)
	if a := state.Agent(c.address); a != nil {
		c.zone = a.Zone
	}
	if old := state.Agent(from); old != nil {
		c.near = old.Zone != "" && old.Zone == c.zone
	}
	beat := v.Presence.Agent(c.address)
	c.behind = -1
	if beat.Heard && beat.LastLagMS >= 0 {
		c.behind = time.Duration(beat.LastLagMS) * time.Millisecond
	}
	c.noteCatchUp(beat)
	if beat.Flavor == api.FlavorMySQL {
		c.purged = cmp.Or(c.purged, beat.GTIDPurged)
	}
	c.delay, c.misfit = time.Duration(beat.DelayS)*time.Second, v.Misfit(state, from, c.address)
	if olderSeries(beat.ServerVersion, v.Presence.Agent(from).ServerVersion) { // an upgrade does not go back for its sake
		c.misfit = cmp.Or(c.misfit, "it runs an older major version than the primary")
	} else {
		c.version = beat.ServerVersion
	}
	c.filtered, c.changed = v.filtered(state, from, c.address), v.verdict(from, c.address).Changed()
	c.dissent = verdict.Dissent(comparisons(state, from), from, c.address)
	c.recovered = v.crashUncompared(state, c.address)
	c.lagging = (c.delay > 0 || settings.SafeLag > 0 && c.behind > time.Duration(settings.SafeLag)) && !c.caughtUp()
}

// viewCandidates lists the current candidates for a failover.
func (v Survey) viewCandidates(g *fsm.HostGroup, joining bool) []api.SwitchCandidate {
	list := v.contenders(g, joining)
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	views := make([]api.SwitchCandidate, len(list))
	for i, c := range list {
		views[i] = api.SwitchCandidate{
			Address: c.address, Chosen: err == nil && found.address == c.address, Received: c.received, Applied: c.applied,
			BehindMS: behindMS(c.behind), Zone: c.zone, Excluded: c.excluded,
		}
	}
	return views
}

func behindMS(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return d.Milliseconds()
}
