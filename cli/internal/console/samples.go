package console

import (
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
	lag                   map[string]*track // by address
	held, queries, failed *track
	primary               string
	moves                 []int64
}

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
		lags := make(map[string]*track, len(g.Datasources))
		for _, d := range g.Datasources {
			if lags[d.Address] = t.lag[d.Address]; lags[d.Address] == nil {
				lags[d.Address] = newTrack(now)
			}
			if d.LagMS != nil {
				lags[d.Address].put(first, now, float64(*d.LagMS)/1000)
			}
		}
		if t.primary != g.Primary {
			t.moves = append(slices.DeleteFunc(t.moves, func(m int64) bool { return m <= now-chartSpan }), now)
		}
		t.lag, t.primary, groups[g.Name] = lags, g.Primary, t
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

// charts returns a group's lag, queries and held writes. They span at least a minute.
func (s *samples) charts(group string, at time.Time) []Chart {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, t := at.Unix(), s.groups[group]
	if t == nil {
		t = &groupTracks{first: now}
	}
	var times []int64
	for second := max(min(t.first, now-60), now-chartSpan+1); second <= now; second++ {
		times = append(times, second)
	}
	series := func(name string, from *track) Series {
		values := make([]*float64, len(times))
		for i, second := range times {
			values[i] = from.at(second)
		}
		return Series{name, values}
	}
	lags := []Series{}
	for _, address := range slices.Sorted(maps.Keys(t.lag)) {
		if lag := series(address, t.lag[address]); address != t.primary || slices.ContainsFunc(lag.Values, func(v *float64) bool { return v != nil }) {
			lags = append(lags, lag)
		}
	}
	moves := slices.Clone(t.moves)
	return []Chart{
		{"lag", "s", times, lags, moves},
		{"queries", "/s", times, []Series{series("all", t.queries), series("failed", t.failed)}, moves},
		{"held", "", times, []Series{series("held", t.held)}, moves},
	}
}
