package node

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// Values of the label "result".
const (
	resultOK          = "ok"
	resultRefused     = "refused"
	resultFailed      = "failed"
	resultOffline     = "offline"
	resultUnreachable = "unreachable"
	resultUnknownHost = "unknown_host"
)

type metrics struct {
	all []prometheus.Collector

	registrations, logins, logouts, streams *prometheus.CounterVec
	toTarget, fromTarget                    func(bytes int)

	running  atomic.Int64 // streams and HTTP requests
	sealed   atomic.Int64 // streams so far
	commands wire.Counters
}

// Metrics returns the node's metrics for a registry.
func (n *Node) Metrics() prometheus.Collector {
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		for _, c := range n.metrics.all {
			c.Collect(out)
		}
	})
}

func newMetrics(n *Node) *metrics {
	m := new(metrics)
	m.registrations = m.counter("zero_node_registrations_total", "Registrations of clients.", "result", resultOK, resultRefused, resultFailed)
	m.logins = m.counter("zero_node_logins_total", "Logins of clients.", "result", resultOK, resultRefused, resultFailed)
	m.logouts = m.counter("zero_node_logouts_total", "Logins that have ended.", "reason",
		closed, moved, tunnel.Displaced, tunnel.Kicked, tunnel.Deleted, tunnel.Expired)
	m.streams = m.counter("zero_node_streams_total", "Streams that the node was asked to open.", "result",
		resultOK, resultRefused, resultFailed, resultOffline, resultUnreachable, resultUnknownHost)
	bytes := m.counter("zero_node_bytes_total", "Bytes of streams. Up is towards the target.", "direction")
	up, down := bytes.WithLabelValues("up"), bytes.WithLabelValues("down")
	m.toTarget, m.fromTarget = func(n int) { up.Add(float64(n)) }, func(n int) { down.Add(float64(n)) }

	m.gauge("zero_node_clients", "Clients that are logged in at this node.", func() float64 { return float64(n.logins.count()) })
	m.gauge("zero_node_running_streams", "Streams and HTTP requests in progress.", func() float64 { return float64(m.running.Load()) })
	m.gauge("zero_node_keeper_silence_seconds", "Time since the leader confirmed this node.", func() float64 { return n.registration.silence().Seconds() })
	m.all = append(m.all, prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "zero_node_expiries_total", Help: "Times that the keepers ended this node's registration."},
		func() float64 { return float64(n.registration.expiries.Load()) }))
	m.all = append(m.all, prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "zero_node_sealed_streams_total", Help: "Streams that the node went on to relay without decrypting them."},
		func() float64 { return float64(m.sealed.Load()) }))
	return m
}

// counter starts each value at 0, so that a rate shows the first event.
func (m *metrics) counter(name, help, label string, values ...string) *prometheus.CounterVec {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	for _, value := range values {
		vec.WithLabelValues(value)
	}
	m.all = append(m.all, vec)
	return vec
}

func (m *metrics) gauge(name, help string, read func() float64) {
	m.all = append(m.all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read))
}

// opened counts the result of an open.
func (m *metrics) opened(err error) {
	result := resultFailed
	switch code := codeOf(err); {
	case err == nil:
		result = resultOK
	case code == stream.Forbidden:
		result = resultRefused
	case code == stream.Offline:
		result = resultOffline
	case code == stream.Unreachable:
		result = resultUnreachable
	}
	m.streams.WithLabelValues(result).Inc()
}
