package remotewrite

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Results of a value.
const (
	resultSent    = "sent"
	resultRefused = "refused"
	resultLate    = "late"
	resultFuture  = "future"
	resultSkipped = "skipped"
)

var lagDesc = prometheus.NewDesc("zero_remote_write_lag_seconds", "Time since the values that are being sent arrived; 0 when none are being sent.", nil, nil)

type metrics struct {
	values         *prometheus.CounterVec
	failures, gaps prometheus.Counter
	arrived        atomic.Pointer[time.Time] // of the batch in hand
}

func newMetrics() *metrics {
	m := &metrics{
		values:   prometheus.NewCounterVec(prometheus.CounterOpts{Name: "zero_remote_write_values_total", Help: "Values that left the queue, by result."}, []string{"result"}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_remote_write_failures_total", Help: "Failed calls of the receiver or the queue, which are retried."}),
		gaps:     prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_remote_write_gaps_total", Help: "Times that the history dropped values before they were sent."}),
	}
	for _, result := range []string{resultSent, resultRefused, resultLate, resultFuture, resultSkipped} {
		m.count(result, 0)
	}
	return m
}

func (m *metrics) count(result string, n int) { m.values.WithLabelValues(result).Add(float64(n)) }

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, ch) }

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.values.Collect(ch)
	ch <- m.failures
	ch <- m.gaps
	var lag time.Duration
	if arrived := m.arrived.Load(); arrived != nil {
		lag = max(time.Since(*arrived), 0)
	}
	ch <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, lag.Seconds())
}
