package exchange

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/fsm"
)

// Why a record was skipped.
const (
	skipDuplicate = "duplicate"
	skipInvalid   = "invalid"
	skipUnwanted  = "unwanted"
)

// Why a connection got no answer.
const (
	dropBusy      = "busy"
	dropMalformed = "malformed"
	dropNetwork   = "network"
	dropTLS       = "tls"
	dropTooLarge  = "too_large"
)

var metricLastSeen = prometheus.NewDesc("zero_zabbix_proxy_last_seen_timestamp_seconds",
	"When this keeper last served the Zabbix proxy; 0 if it never did.", []string{"proxy"}, nil)

var metricAvailable = prometheus.NewDesc("zero_zabbix_host_available",
	"1 if the Zabbix proxy last reached the host's agent, and 0 if it did not. Absent while that is unknown.", []string{"host", "proxy"}, nil)

type metrics struct {
	requests, skipped, dropped *prometheus.CounterVec
	values                     prometheus.Counter
	portOpen                   prometheus.Gauge
}

func newMetrics() *metrics {
	counters := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m := &metrics{
		requests: counters("zero_zabbix_requests_total", "Zabbix requests and polls, by outcome.", "request", "outcome"),
		skipped:  counters("zero_zabbix_skipped_records_total", "Records that were acknowledged but not stored.", "reason"),
		dropped:  counters("zero_zabbix_dropped_connections_total", "Zabbix connections that were closed without an answer.", "reason"),
		values:   prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_zabbix_values_total", Help: "Values that this keeper received and stored on a majority."}),
		portOpen: prometheus.NewGauge(prometheus.GaugeOpts{Name: "zero_zabbix_port_open", Help: "1 while the port of --zabbix-listen accepts connections."}),
	}
	for _, reason := range []string{skipDuplicate, skipInvalid, skipUnwanted} {
		m.skipped.WithLabelValues(reason)
	}
	for _, reason := range []string{dropBusy, dropMalformed, dropNetwork, dropTLS, dropTooLarge} {
		m.dropped.WithLabelValues(reason)
	}
	return m
}

func (m *metrics) request(name string, err error) {
	outcome := "served"
	if refused(err) {
		outcome = "refused"
	} else if err != nil {
		outcome = "failed"
	}
	m.requests.WithLabelValues(name, outcome).Inc()
}

func (m *metrics) skip(reason string, n int) { m.skipped.WithLabelValues(reason).Add(float64(n)) }

func (s *Server) collectors() []prometheus.Collector {
	all := []prometheus.Collector{s.metrics.requests, s.metrics.skipped, s.metrics.dropped, s.metrics.values}
	if s.port != nil {
		all = append(all, s.metrics.portOpen)
	}
	return all
}

// Describe implements prometheus.Collector.
func (s *Server) Describe(out chan<- *prometheus.Desc) {
	out <- metricLastSeen
	out <- metricAvailable
	for _, c := range s.collectors() {
		c.Describe(out)
	}
}

// Collect implements prometheus.Collector.
func (s *Server) Collect(out chan<- prometheus.Metric) {
	for _, c := range s.collectors() {
		c.Collect(out)
	}
	seen := make(map[string]int64)
	known, _ := s.contacts.list()
	for _, c := range known {
		seen[c.Name] = max(0, c.Seen.Unix())
	}
	for _, p := range s.cfg.Cluster.State().MonitorProxies() {
		out <- prometheus.MustNewConstMetric(metricLastSeen, prometheus.GaugeValue, float64(seen[p.Name]), p.Name)
	}
	gauges := map[int]float64{fsm.Available: 1, fsm.Unavailable: 0}
	for _, h := range s.cfg.Cluster.State().MonitorHosts() {
		if value, known := gauges[h.Availability.State]; known && !h.Disabled {
			out <- prometheus.MustNewConstMetric(metricAvailable, prometheus.GaugeValue, value, h.Name, h.Proxy)
		}
	}
}
