package ingress

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	openDesc       = prometheus.NewDesc("zero_ingress_connections", "Open connections at the frame ports.", nil, nil)
	handshakesDesc = prometheus.NewDesc("zero_ingress_handshakes", "Connections that are not yet authenticated or routed.", nil, nil)
	filesDesc      = prometheus.NewDesc("zero_ingress_free_descriptors", "File descriptors left for services and tunnels.", nil, nil)
	refusedDesc    = prometheus.NewDesc("zero_ingress_refused_total", "Connections that the frame ports closed.", []string{"reason"}, nil)
)

// Describe implements prometheus.Collector.
func (s *Server) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(s, out) }

// Collect implements prometheus.Collector.
func (s *Server) Collect(out chan<- prometheus.Metric) {
	c := &s.Counters
	out <- prometheus.MustNewConstMetric(openDesc, prometheus.GaugeValue, float64(c.Open.Load()))
	out <- prometheus.MustNewConstMetric(handshakesDesc, prometheus.GaugeValue, float64(s.Handshakes()))
	if s.cfg.Files != nil {
		out <- prometheus.MustNewConstMetric(filesDesc, prometheus.GaugeValue, float64(s.cfg.Files.Left()))
	}
	for reason, n := range map[string]*atomic.Int64{"full": &c.Full, "evicted": &c.Evicted, "slow": &c.Slow, "malformed": &c.Malformed} {
		out <- prometheus.MustNewConstMetric(refusedDesc, prometheus.CounterValue, float64(n.Load()), reason)
	}
}
