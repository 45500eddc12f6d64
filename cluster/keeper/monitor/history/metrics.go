package history

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	values, failures, copied, damaged prometheus.Counter
	latency                           prometheus.Histogram
	all                               []prometheus.Collector
}

func newMetrics(s *Store) *metrics {
	m := &metrics{latency: prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "zero_history_append_seconds", Help: "Time until a majority has synced a batch of values.",
	})}
	m.all = append(m.all, m.latency)
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
		m.all = append(m.all, c)
		return c
	}
	gauge := func(name, help string, value func() float64) {
		m.all = append(m.all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	m.values = counter("zero_history_appended_values_total", "Values that this keeper received and a majority synced.")
	m.failures = counter("zero_history_append_failures_total", "Batches that this keeper could not acknowledge.")
	m.copied = counter("zero_history_copied_bytes_total", "Bytes that this keeper missed and copied from other keepers.")
	m.damaged = counter("zero_history_damaged_total", "Damaged history files that this keeper replaced.")
	gauge("zero_history_accepting", "1 while a majority takes values from this keeper.", func() float64 { return oneIf(s.Accepting() == nil) })
	gauge("zero_history_caught_up", "1 while this keeper has nothing to copy from a majority.", func() float64 { return oneIf(s.replica.caughtUp()) })
	gauge("zero_history_values", "Values in this keeper's history file.", func() float64 { return float64(s.replica.usage.Load().Values) })
	gauge("zero_history_file_bytes", "Size of this keeper's history file.", func() float64 { return float64(s.replica.usage.Load().size) })
	gauge("zero_history_oldest_timestamp_seconds", "When the oldest stored value arrived; 0 without values.", func() float64 { return float64(s.replica.usage.Load().Oldest) / 1e9 })
	return m
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (m *metrics) appended(values int, took time.Duration, err error) {
	if err != nil {
		m.failures.Inc()
		return
	}
	m.values.Add(float64(values))
	m.latency.Observe(took.Seconds())
}

// Describe implements [prometheus.Collector].
func (m *metrics) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, ch) }

// Collect implements [prometheus.Collector].
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(ch)
	}
}
