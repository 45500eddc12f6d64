package mysql

import "github.com/prometheus/client_golang/prometheus"

var (
	querySeconds = prometheus.NewDesc("zero_proxy_query_seconds",
		"Time from a statement's arrival to the end of its answer, waits included.", []string{"host_group", "kind"}, nil)
	slowEntries = prometheus.NewDesc("zero_proxy_slow_log_entries_total",
		"Slow statements that were written to the slow log, or dropped because its disk is full or slow.", []string{"result"}, nil)
)

// QueryMetrics exports the latency histograms and the slow log's counters.
func (srv *Server) QueryMetrics() prometheus.Collector { return queryMetrics{&srv.queries} }

type queryMetrics struct{ *queryWatch }

// Describe names the metrics.
func (queryMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- querySeconds
	out <- slowEntries
}

// Collect reads the metrics.
func (m queryMetrics) Collect(out chan<- prometheus.Metric) {
	if m.table == nil {
		return
	}
	for _, h := range m.table.Histograms() {
		out <- prometheus.MustNewConstHistogram(querySeconds, h.Count, h.Seconds, h.Buckets, h.Group, h.Kind.String())
	}
	var written, dropped uint64
	if m.slow != nil {
		written, dropped = m.slow.Counts()
	}
	out <- prometheus.MustNewConstMetric(slowEntries, prometheus.CounterValue, float64(written), "written")
	out <- prometheus.MustNewConstMetric(slowEntries, prometheus.CounterValue, float64(dropped), "dropped")
}
