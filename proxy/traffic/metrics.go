package traffic

import (
	"maps"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	openDesc    = prometheus.NewDesc("zero_traffic_connections", "Open connections of the service.", []string{"service"}, nil)
	relayedDesc = prometheus.NewDesc("zero_traffic_relays_total", "Connections that reached the service's target.", []string{"service"}, nil)
	resetsDesc  = prometheus.NewDesc("zero_traffic_resets_total", "Relays that ended with a reset or a timeout.", []string{"service"}, nil)
	bytesDesc   = prometheus.NewDesc("zero_traffic_bytes_total", "Bytes relayed up to the target and down to the client.", []string{"service", "direction"}, nil)
	refusedDesc = prometheus.NewDesc("zero_traffic_refused_total", "Connections that reached no target. The service is empty if it is unknown.", []string{"service", "reason"}, nil)
)

// Describe implements prometheus.Collector.
func (p *Proxy) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{openDesc, relayedDesc, resetsDesc, bytesDesc, refusedDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (p *Proxy) Collect(out chan<- prometheus.Metric) {
	counter := func(d *prometheus.Desc, n *atomic.Int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n.Load()), labels...)
	}
	for why := badFrame; why <= noService; why++ {
		counter(refusedDesc, &p.strangers[why].count, "", reasons[why].label)
	}
	p.mu.Lock()
	services := maps.Clone(p.services)
	p.mu.Unlock()
	for name, s := range services {
		out <- prometheus.MustNewConstMetric(openDesc, prometheus.GaugeValue, float64(s.open.Load()), name)
		counter(relayedDesc, &s.relayed, name)
		counter(resetsDesc, &s.resets, name)
		counter(bytesDesc, s.up.Bytes, name, "up")
		counter(bytesDesc, s.down.Bytes, name, "down")
		for why := badSource; why <= unreachable; why++ {
			counter(refusedDesc, &s.refusals[why].count, name, reasons[why].label)
		}
	}
}
