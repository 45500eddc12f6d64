package trends

import (
	"context"
	"math"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wait"
)

// Bounds of what one heartbeat adds to a row.
const (
	maxVolumes    = 8
	maxVolumeName = 16
)

// sample fills the recent file until ctx ends. A step that no majority takes is a gap, and reads say why.
func (s *Store) sample(ctx context.Context) {
	var (
		step    int64
		pending = rows{}
		proxies proxyReadings
	)
	for wait.Tick(ctx, time.Second) {
		now := s.Env.Now().Unix() / recentStep * recentStep
		if now != step {
			values, _, err := pending.encode()
			if err == nil {
				err = s.recent.Append(ctx, values)
			}
			if err != nil {
				s.Env.Log.Debug("the metrics of the last seconds were not stored", "error", err)
			}
			step, pending = now, rows{}
		}
		if !s.used() {
			continue
		}
		state := s.Env.Store.State()
		proxies = proxies.next(state, s.Presence)
		names := display.Servers(state)
		for _, g := range state.Groups() {
			r := pending.of(itemOf(g.Name), step, step+recentStep)
			proxies.noteIn(r, g)
			for _, address := range g.Datasources {
				noteServer(r, names.Of(address), s.Presence.Agent(address))
			}
		}
	}
}

func noteServer(r *row, name string, beat fleet.AgentBeat) {
	if !beat.Fresh() {
		return
	}
	r.note(name, keyLoad, beat.SystemInfo.LoadAvg.Avg1Min)
	if beat.Answers() {
		r.note(name, keyConnections, float64(beat.MySQL.Connected))
	}
	if beat.Answers() && beat.Source != "" {
		r.note(name, keyLag, float64(beat.LagMS)/1000)
	}
	if beat.Disks == nil {
		return
	}
	for i, v := range beat.Disks.Volumes {
		if i < maxVolumes && v.Unknown == "" {
			r.note(name, keyDisk+clip.Valid(v.Name, maxVolumeName), 100*v.Share())
		}
	}
}

// proxyReading is a proxy's heartbeat, and the counts of an earlier one of the same process.
type proxyReading struct {
	cluster string
	beat    fleet.ProxyBeat
	at      time.Time
	before  map[string]api.StatementCount // nil: there is none
	seconds float64                       // between the two
}

// proxyReadings has the proxies that the leader hears, by incarnation.
type proxyReadings map[string]proxyReading

// leastInterval is the shortest time over which a rate counts. The delay of a heartbeat would make a peak of a shorter one.
const leastInterval = 750 * time.Millisecond

func (last proxyReadings) next(state *fsm.State, presence Presence) proxyReadings {
	all := proxyReadings{}
	for _, p := range state.AllProxies("") {
		beat := presence.Proxy(p)
		if !beat.Fresh() {
			continue
		}
		now, old := proxyReading{cluster: p.Cluster, beat: beat, at: time.Now().Add(-beat.Age)}, last[beat.Incarnation]
		now.before, now.seconds = old.beat.Statements, now.at.Sub(old.at).Seconds()
		if now.seconds < leastInterval.Seconds() {
			now = old
		}
		all[beat.Incarnation] = now
	}
	return all
}

// noteIn adds the sums over a group's proxies. A proxy without a rate makes the sum of statements unknown.
func (all proxyReadings) noteIn(r *row, g *fsm.HostGroup) {
	var held, calls, failed float64
	heard, counted := false, true
	for _, p := range all {
		if p.cluster != g.Cluster {
			continue
		}
		now, before := p.beat.Statements[g.Name], p.before[g.Name]
		heard, counted = true, counted && p.before != nil
		held += float64(p.beat.Held[g.Name])
		calls += (float64(now.Calls) - float64(before.Calls)) / p.seconds
		failed += (float64(now.Errors) - float64(before.Errors)) / p.seconds
	}
	if heard {
		r.note(wholeGroup, keyHeld, held)
	}
	if heard && counted {
		r.note(wholeGroup, keyQueries, math.Ceil(calls))
		r.note(wholeGroup, keyFailed, math.Ceil(failed))
	}
}
