package console

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// chartSpan is how many seconds a group's charts remember.
const chartSpan = 15 * 60

// Chart is a few series over the same times.
type Chart struct {
	ID     string   `json:"id"`
	Unit   string   `json:"unit,omitempty"`
	Times  []int64  `json:"times" doc:"Unix seconds, rising"`
	Series []Series `json:"series"`
	Marks  []int64  `json:"marks,omitempty" doc:"the times at which the primary changed"`
}

// Series is one line of a chart.
type Series struct {
	Name   string     `json:"name"`
	Label  string     `json:"label,omitempty" doc:"the name of the server whose address is in name"`
	Values []*float64 `json:"values" doc:"one for each time; null where it is unknown"`
}

// track holds one value for each of the last chartSpan seconds.
type track struct {
	values [chartSpan]float32
	newest int64
}

func newTrack(second int64) *track {
	t := &track{newest: second}
	for i := range t.values {
		t.values[i] = float32(math.NaN())
	}
	return t
}

// put stores the value for the seconds from first to last. Seconds that were skipped are unknown.
func (t *track) put(first, last int64, value float64) {
	for s := max(t.newest+1, last-chartSpan+1); s <= last; s++ {
		t.values[s%chartSpan] = float32(math.NaN())
	}
	t.newest = max(t.newest, last)
	for s := max(first, t.newest-chartSpan+1); s <= last; s++ {
		t.values[s%chartSpan] = float32(value)
	}
}

func (t *track) at(second int64) *float64 {
	if t == nil || second > t.newest || second <= t.newest-chartSpan || math.IsNaN(float64(t.values[second%chartSpan])) {
		return nil
	}
	return new(math.Round(float64(t.values[second%chartSpan])*1000) / 1000)
}

// groupTracks is the recent past of a host group.
type groupTracks struct {
	first                 int64
	servers               map[string]*serverTracks // by address
	held, queries, failed *track
	primary               string
	moves                 []int64
}

// serverTracks is the recent past of a server.
type serverTracks struct{ lag, connections, load *track }

// samples is the console's memory for charts. It begins with the console.
type samples struct {
	mu     sync.Mutex
	groups map[string]*groupTracks
	last   int64 // second of the previous view
}

func newSamples() *samples { return &samples{groups: map[string]*groupTracks{}} }

// addView notes the lags and held writes of a leader's view, and forgets what the view lacks.
func (s *samples) addView(at time.Time, view *api.ClusterViewAnswer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := at.Unix()
	first := now
	if now-s.last == 2 { // views are a little more than a second apart
		first--
	}
	running := make(map[string]*api.Agent, len(view.Agents))
	for i, a := range view.Agents {
		if a.Connected && a.Heard() && a.MySQL.Status == 1 {
			running[a.Address] = &view.Agents[i]
		}
	}
	groups := make(map[string]*groupTracks, len(view.Groups))
	for _, g := range view.Groups {
		t := s.groups[g.Name]
		if t == nil {
			t = &groupTracks{first: now, held: newTrack(now), queries: newTrack(now), failed: newTrack(now), primary: g.Primary}
		}
		held := float64(g.Held)
		if was := t.held.at(now); was != nil {
			held = max(held, *was)
		}
		t.held.put(first, now, held)
		servers := make(map[string]*serverTracks, len(g.Datasources))
		for _, d := range g.Datasources {
			own := t.servers[d.Address]
			if own == nil {
				own = &serverTracks{newTrack(now), newTrack(now), newTrack(now)}
			}
			servers[d.Address] = own
			if d.LagMS != nil {
				own.lag.put(first, now, float64(*d.LagMS)/1000)
			}
			if a := running[d.Address]; a != nil {
				own.connections.put(first, now, float64(a.MySQL.Connected))
				own.load.put(first, now, a.SystemInfo.LoadAvg.Avg1Min)
			}
		}
		if t.primary != g.Primary {
			t.moves = append(slices.DeleteFunc(t.moves, func(m int64) bool { return m <= now-chartSpan }), now)
		}
		t.servers, t.primary, groups[g.Name] = servers, g.Primary, t
	}
	s.groups, s.last = groups, now
}

// addCounts notes the rates of statements between two times.
func (s *samples) addCounts(from, to time.Time, byGroup map[string]api.QueryFigures) {
	s.mu.Lock()
	defer s.mu.Unlock()
	seconds := to.Sub(from).Seconds()
	for name, t := range s.groups {
		t.queries.put(from.Unix()+1, to.Unix(), float64(byGroup[name].Calls)/seconds)
		t.failed.put(from.Unix()+1, to.Unix(), float64(byGroup[name].Errors)/seconds)
	}
}

// chartTimes are the seconds that charts show.
type chartTimes []int64

func (times chartTimes) series(name string, from *track) Series {
	values := make([]*float64, len(times))
	for i, second := range times {
		values[i] = from.at(second)
	}
	return Series{Name: name, Values: values}
}

// past returns a group's tracks and their times, which span at least a minute. The caller holds mu.
func (s *samples) past(group string, at time.Time) (t *groupTracks, times chartTimes) {
	now := at.Unix()
	t = cmp.Or(s.groups[group], &groupTracks{first: now})
	for second := max(min(t.first, now-60), now-chartSpan+1); second <= now; second++ {
		times = append(times, second)
	}
	return t, times
}

// charts returns a group's lag, queries and held writes.
func (s *samples) charts(group string, at time.Time, known names) []Chart {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, times := s.past(group, at)
	lags := []Series{}
	for _, address := range slices.SortedFunc(maps.Keys(t.servers), func(a, b string) int { return cmp.Compare(known.of(a), known.of(b)) }) {
		lag := times.series(address, t.servers[address].lag)
		lag.Label = known[address]
		if address != t.primary || slices.ContainsFunc(lag.Values, func(v *float64) bool { return v != nil }) {
			lags = append(lags, lag)
		}
	}
	moves := slices.Clone(t.moves)
	return []Chart{
		{"lag", "s", times, lags, moves},
		{"queries", "/s", times, []Series{times.series("all", t.queries), times.series("failed", t.failed)}, moves},
		{"held", "", times, []Series{times.series("held", t.held)}, moves},
	}
}

// serverCharts returns a server's lag, connections and host load.
func (s *samples) serverCharts(group, address string, at time.Time) []Chart {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, times := s.past(group, at)
	own, moves := cmp.Or(t.servers[address], &serverTracks{}), slices.Clone(t.moves)
	return []Chart{
		{"lag", "s", times, []Series{times.series("lag", own.lag)}, moves},
		{"connections", "", times, []Series{times.series("connections", own.connections)}, moves},
		{"load", "", times, []Series{times.series("load", own.load)}, moves},
	}
}
