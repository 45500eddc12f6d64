package monitor

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	sent, dropped                         prometheus.Counter
	buffered, items, unsupported, contact prometheus.Gauge
}

func newMetrics() *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	return &metrics{
		sent:        counter("zero_zabbix_proxy_sent_values_total", "Values that the Zabbix server has acknowledged."),
		dropped:     counter("zero_zabbix_proxy_dropped_values_total", "Values lost to a full or damaged buffer."),
		buffered:    gauge("zero_zabbix_proxy_buffered_values", "Values that wait for the Zabbix server."),
		items:       gauge("zero_zabbix_proxy_items", "Enabled items that the Zabbix server has assigned to this proxy."),
		unsupported: gauge("zero_zabbix_proxy_unsupported_items", "Assigned items that this proxy cannot collect."),
		contact:     gauge("zero_zabbix_proxy_contact_timestamp_seconds", "When the Zabbix server last accepted a report, in unix time; 0 before the first report."),
	}
}

// Metrics returns the reporter's metrics, for the caller to register.
func (r *Reporter) Metrics() []prometheus.Collector {
	m := r.metrics
	return []prometheus.Collector{m.sent, m.dropped, m.buffered, m.items, m.unsupported, m.contact}
}
