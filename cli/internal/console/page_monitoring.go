package console

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// Monitoring is the page of monitored hosts.
type Monitoring struct {
	Hosts   List[api.MonitorHostView]  `json:"hosts" doc:"unavailable ones first"`
	Proxies List[api.MonitorProxyView] `json:"proxies"`
}

func monitorList[T any](r *request, match api.MonitorListRequest, rows func(api.MonitorListAnswer) []T) ([]T, bool, error) {
	return readAll(r, api.MonitorList, func(p api.Page) any { match.Page = p; return match },
		func(a api.MonitorListAnswer) ([]T, string) { return rows(a), a.Next })
}

func loadMonitoring(r *request) (*Monitoring, error) {
	hosts, more, err := monitorList(r, api.MonitorListRequest{Kind: api.MonitorKindHost}, func(a api.MonitorListAnswer) []api.MonitorHostView { return a.Hosts })
	if err != nil {
		return nil, err
	}
	hosts = keep(hosts, func(h api.MonitorHostView) bool { return r.matches(h.Name, h.Address, h.Proxy, h.Datasource) })
	down := func(h api.MonitorHostView) bool { return h.Availability == "unavailable" }
	hosts = slices.Concat(keep(hosts, down), keep(hosts, func(h api.MonitorHostView) bool { return !down(h) }))
	p := &Monitoring{Hosts: listOf(hosts, maxRows, more, nil)}
	proxies, more, err := monitorList(r, api.MonitorListRequest{Kind: api.MonitorKindProxy}, func(a api.MonitorListAnswer) []api.MonitorProxyView { return a.Proxies })
	p.Proxies = listOf(proxies, maxRows, more, err)
	return p, nil
}

// spans are the periods of an item's chart.
var spans = map[string]time.Duration{"1h": time.Hour, "6h": 6 * time.Hour, "24h": 24 * time.Hour, "7d": 7 * 24 * time.Hour}

const (
	// maxValues is how many of an item's newest values the page lists.
	maxValues = 10
	// historyEvery is how often an item's values are read again.
	historyEvery = 5 * time.Second
)

// Host is the page of a monitored host.
type Host struct {
	Name    string                 `json:"name"`
	Items   List[api.MonitorItem]  `json:"items"`
	Item    *api.MonitorItem       `json:"item,omitempty"`
	Span    string                 `json:"span"`
	Values  List[api.HistoryValue] `json:"values" doc:"the newest of the span, newest first"`
	Partial string                 `json:"partial,omitempty" doc:"why values of the span may be missing"`
	Charts  []Chart                `json:"charts" doc:"one if the item has numbers"`
}

func loadHost(r *request) (*Host, error) {
	p := &Host{Name: r.query.Get("name"), Span: cmp.Or(r.query.Get("span"), "1h"), Values: listOf[api.HistoryValue](nil, 0, false, nil), Charts: []Chart{}}
	if spans[p.Span] == 0 {
		return nil, api.Errorf(api.BadRequest, "span is 1h, 6h, 24h or 7d")
	}
	items, more, err := monitorList(r, api.MonitorListRequest{Kind: api.MonitorKindItem, Host: p.Name}, func(a api.MonitorListAnswer) []api.MonitorItem { return a.Items })
	if err != nil {
		return nil, err
	}
	p.Items = listOf(items, maxListed, more, nil)
	key := r.query.Get("key")
	i := slices.IndexFunc(items, func(item api.MonitorItem) bool { return key == "" || item.Key == key })
	if i < 0 && key == "" {
		return p, nil
	} else if i < 0 {
		return nil, api.Errorf(api.KeyMissing, "host %q has no item %q", p.Name, key)
	}
	p.Item = &items[i]
	from := r.cfg.Now().Add(-spans[p.Span]).Truncate(historyEvery)
	ask := api.HistoryReadRequest{Item: p.Item.ID, From: from, Limit: maxValues}
	drawn := slices.Contains([]string{"", "float", "unsigned"}, p.Item.ValueType)
	if drawn {
		ask.Limit = api.MaxHistoryPage
	}
	history, err := readFor[api.HistoryReadAnswer](r, historyEvery, api.HistoryRead, ask)
	newest := slices.Clone(history.Values[max(len(history.Values)-maxValues, 0):])
	slices.Reverse(newest)
	p.Values, p.Partial = listOf(newest, maxValues, false, err), history.Partial
	if drawn && err == nil {
		p.Charts = []Chart{chartOf(p.Item.Key, history.Values)}
		if history.More {
			p.Partial = cmp.Or(p.Partial, "the chart has only the newest "+view.Count(len(history.Values), "value", "values"))
		}
	}
	return p, nil
}

// chartOf draws an item's values. A failed check is a gap.
func chartOf(key string, values []api.HistoryValue) Chart {
	times, numbers := []int64{}, []*float64{}
	for _, v := range values {
		var point *float64
		if n, err := strconv.ParseFloat(v.Value, 64); err == nil && !v.Unsupported && !math.IsNaN(n) && !math.IsInf(n, 0) {
			point = &n
		}
		times, numbers = append(times, v.Clock), append(numbers, point)
	}
	return Chart{ID: "item", Times: times, Series: []Series{{Name: key, Values: numbers}}}
}
