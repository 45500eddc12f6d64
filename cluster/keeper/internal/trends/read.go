package trends

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

const (
	maxSteps = 720 // of an answer
	// recentUpTo is the longest period, in seconds, that is drawn from the recent file.
	recentUpTo = 6 * 3600
	// lookBack is how many seconds before a period a row of the long file may begin, and still count.
	lookBack = 6 * 3600
)

func (s *Store) read(ctx context.Context, c *rpc.Request[api.TrendsRequest]) (api.TrendsAnswer, error) {
	state, now := s.Env.Store.State(), s.Env.Now()
	g := state.Group(c.Body.HostGroup)
	switch {
	case c.Body.Seconds < 1:
		return api.TrendsAnswer{}, api.Errorf(api.BadRequest, "a period of %d seconds: want 1 or more", c.Body.Seconds)
	case g == nil:
		return api.TrendsAnswer{}, api.Errorf(api.NoSuchGroup, "no host group %.64q: `zeroctl group list` shows them", c.Body.HostGroup)
	}
	if err := s.unavailable(); err != nil {
		return api.TrendsAnswer{}, err
	}
	until := cmp.Or(c.Body.Until, now).Unix()
	from := until - min(c.Body.Seconds, int64(api.TrendsKept.Seconds()))
	search := &search{item: itemOf(g.Name)}
	found, err := search.period(ctx, s, from, until)
	if err != nil {
		return api.TrendsAnswer{}, err
	}
	answer := draw(found, from, until)
	names := display.Servers(state)
	for i, t := range answer.Trends {
		if at := slices.IndexFunc(g.Datasources, func(address string) bool { return names.Of(address) == t.Server }); at >= 0 {
			answer.Trends[i].Server = g.Datasources[at]
		}
	}
	answer.Partial = search.partial
	if err := s.recent.Accepting(); err != nil {
		answer.Partial = err.Error()
	}
	return answer, nil
}

// search reads the rows of one host group.
type search struct {
	item    uint64
	partial string
}

// period takes the file that suits the period's length, and the other one for the part that the first lacks.
func (q *search) period(ctx context.Context, s *Store, from, until int64) ([]*row, error) {
	if until-from > recentUpTo {
		long, err := q.rows(ctx, s.long, from-lookBack, until)
		if err != nil {
			return nil, err
		}
		for _, r := range long {
			from = max(from, r.end())
		}
		recent, err := q.rows(ctx, s.recent, from, until)
		return append(long, recent...), err
	}
	recent, err := q.rows(ctx, s.recent, from-longStep, until)
	for _, r := range recent {
		until = min(until, r.start)
	}
	if err != nil || until <= from {
		return recent, err
	}
	long, err := q.rows(ctx, s.long, from-lookBack, until)
	for _, r := range long {
		r.Seconds = min(r.Seconds, until-r.start)
	}
	return append(long, recent...), err
}

// rows returns the rows that begin in a period, in no order.
func (q *search) rows(ctx context.Context, file *history.Store, from, until int64) (found []*row, _ error) {
	request := api.HistoryReadRequest{Item: q.item, From: time.Unix(from, 0), Before: time.Unix(until, 0)}
	for {
		page, err := file.Read(ctx, request)
		if err != nil {
			return nil, err
		}
		q.partial = cmp.Or(q.partial, page.Partial)
		for _, v := range page.Values {
			if r, err := parseRow(v); err != nil {
				q.partial = err.Error()
			} else {
				found = append(found, r)
			}
		}
		if !page.More || len(page.Values) == 0 {
			return found, nil
		}
		request.Before = page.Values[0].Time()
	}
}

// draw gives each step the highest value of the rows that overlap it. Steps begin at multiples of their length, so that a
// chart keeps its shape while time passes.
func draw(found []*row, from, until int64) api.TrendsAnswer {
	step := ((until-from-1)/(maxSteps*recentStep) + 1) * recentStep
	from -= from % step
	answer := api.TrendsAnswer{StepS: step, Trends: []api.Trend{}}
	for t := from; t < until; t += step {
		answer.Times = append(answer.Times, t)
	}
	lines := map[[2]string][]*float64{} // by server and key
	for _, r := range found {
		if r.end() <= from {
			continue
		}
		for server, figures := range r.Figures {
			for key, value := range figures {
				line := lines[[2]string{server, key}]
				if line == nil {
					line = make([]*float64, len(answer.Times))
					lines[[2]string{server, key}] = line
				}
				for i := max(r.start-from, 0) / step; from+i*step < min(r.end(), until); i++ {
					if line[i] == nil || *line[i] < value {
						line[i] = &value
					}
				}
			}
		}
	}
	for of, line := range lines {
		server, key := of[0], of[1]
		if key != "" && figureOfKey[key[:1]] != "" { // a newer keeper may store further figures
			answer.Trends = append(answer.Trends, api.Trend{Figure: figureOfKey[key[:1]], Server: server, Volume: key[1:], Values: line})
		}
	}
	slices.SortFunc(answer.Trends, func(a, b api.Trend) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(a.Figure, b.Figure), cmp.Compare(a.Volume, b.Volume))
	})
	return answer
}

// LastLed returns until when a leader may have worked before that time, judging by the figures that it stored.
// The time is zero if the figures do not tell.
func (s *Store) LastLed(ctx context.Context, before time.Time) (time.Time, error) {
	groups := s.Env.Store.State().Groups()
	if len(groups) == 0 || s.unavailable() != nil {
		return time.Time{}, nil
	}
	request := api.HistoryReadRequest{Item: itemOf(groups[0].Name), Before: before.Add(-recentStep * time.Second), Limit: 1}
	for _, file := range []*history.Store{s.recent, s.long} {
		page, err := file.Read(ctx, request)
		if err != nil || page.Partial != "" {
			return time.Time{}, err
		}
		if len(page.Values) == 0 {
			continue
		}
		last, err := parseRow(page.Values[0])
		if err != nil {
			return time.Time{}, err
		}
		return time.Unix(last.end()+last.Seconds, 0), nil // the next row was still in its memory
	}
	return time.Time{}, nil
}
