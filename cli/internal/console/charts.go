package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Charts are the charts of a host group or a server.
type Charts struct {
	Charts  []Chart `json:"charts"`
	Partial string  `json:"partial,omitempty" doc:"why values may be missing"`
}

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

var (
	chartSpan  = param{"span", "15m (the default), 1h, 6h, 24h, 7d or 14d", false}
	chartSpans = map[string]time.Duration{
		"15m": 15 * time.Minute, "1h": time.Hour, "6h": 6 * time.Hour, "24h": 24 * time.Hour, "7d": 7 * 24 * time.Hour, "14d": api.TrendsKept,
	}
)

// trends is what the keepers have stored of a host group.
type trends struct {
	api.TrendsAnswer
	switches []int64
}

// trends reads the period in the parameter "span". Keepers that do not answer give empty charts, with the reason.
func (r *request) trends(g *api.Group) (t trends, err error) {
	span := chartSpans[cmp.Or(r.query.Get("span"), "15m")]
	if span == 0 {
		return t, api.Errorf(api.BadRequest, "span is %s", chartSpan.means)
	}
	life := min(span/500, 30*time.Second) // a long period costs more, and changes less
	t.TrendsAnswer, err = readFor[api.TrendsAnswer](r, life, api.TrendsRead, api.TrendsRequest{HostGroup: g.Name, Seconds: int64(span.Seconds())})
	now := r.cfg.Now()
	if err != nil {
		t.TrendsAnswer = api.TrendsAnswer{Times: []int64{now.Add(-span).Unix(), now.Unix()}, Partial: explain(err)}
	}
	for _, s := range slices.Backward(r.switches(g.Name, maxSwitches, g.Stamp, g.OpenSwitch).Items) {
		i := slices.IndexFunc(s.Steps, func(step api.SwitchStep) bool { return step.State == "promoting" })
		if i >= 0 && now.Sub(s.Steps[i].Time) < span {
			t.switches = append(t.switches, s.Steps[i].Time.Unix())
		}
	}
	return t, nil
}

func (t trends) chart(id, unit string, series ...Series) Chart {
	return Chart{id, unit, t.Times, append([]Series{}, series...), t.switches}
}

// line returns one figure of a server, or without a server of the group.
func (t trends) line(name, figure, server string) Series {
	for _, trend := range t.Trends {
		if trend.Figure == figure && trend.Server == server {
			return Series{Name: name, Values: trend.Values}
		}
	}
	return Series{Name: name, Values: make([]*float64, len(t.Times))}
}

// lines returns a figure of each server that has it.
func (t trends) lines(figure string, known names) (list []Series) {
	for _, trend := range t.Trends {
		if trend.Figure == figure {
			list = append(list, Series{Name: trend.Server, Label: strings.TrimSpace(known.of(trend.Server) + " " + trend.Volume), Values: trend.Values})
		}
	}
	return list
}

func loadCharts(r *request) (Charts, error) {
	g, err := r.group(r.query.Get("name"))
	if err != nil {
		return Charts{}, err
	}
	t, err := r.trends(g)
	known := r.observer.names()
	return Charts{Partial: t.Partial, Charts: []Chart{
		t.chart("lag", "s", t.lines(api.TrendLag, known)...),
		t.chart("queries", "/s", t.line("all", api.TrendQueries, ""), t.line("failed", api.TrendFailed, "")),
		t.chart("held", "", t.line("held", api.TrendHeld, "")),
		t.chart("connections", "", t.lines(api.TrendConnections, known)...),
		t.chart("load", "", t.lines(api.TrendLoad, known)...),
		t.chart("disks", "%", t.lines(api.TrendDisk, known)...),
	}}, err
}

func loadServerCharts(r *request) (Charts, error) {
	g, at, err := r.server()
	if err != nil {
		return Charts{}, err
	}
	t, err := r.trends(g)
	address := g.Datasources[at].Address
	disks := keep(t.lines(api.TrendDisk, r.observer.names()), func(s Series) bool { return s.Name == address })
	return Charts{Partial: t.Partial, Charts: []Chart{
		t.chart("lag", "s", t.line("lag", api.TrendLag, address)),
		t.chart("connections", "", t.line("connections", api.TrendConnections, address)),
		t.chart("load", "", t.line("load", api.TrendLoad, address)),
		t.chart("disks", "%", disks...),
	}}, err
}
