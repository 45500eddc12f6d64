package main

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/proxy/mysql"
)

// poolCollector exports the pools. "zeroctl proxy pools" reads these metrics.
type poolCollector struct{ server *mysql.Server }

func poolDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"host_group", "server"}, labels...), nil)
}

var (
	poolLimit   = poolDesc("zero_proxy_pool_limit", "The pool's max_conn.")
	poolOpen    = poolDesc("zero_proxy_pool_connections", "Connections of the pool, with and without a client.")
	poolIdle    = poolDesc("zero_proxy_pool_idle", "Connections of the pool without a client.")
	poolWaiting = poolDesc("zero_proxy_pool_waiting", "Clients that wait for a connection of the pool.")
	poolPinned  = poolDesc("zero_proxy_pool_pinned", "Sessions that keep their connection while they are idle.", "reason")
	poolTaken   = poolDesc("zero_proxy_pool_requests_total", "Requests for a connection of the pool.", "result")
)

// Describe names the metrics.
func (poolCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{poolLimit, poolOpen, poolIdle, poolWaiting, poolPinned, poolTaken} {
		out <- d
	}
}

// Collect reads the metrics.
func (c poolCollector) Collect(out chan<- prometheus.Metric) {
	for _, p := range c.server.Pools() {
		for d, n := range map[*prometheus.Desc]int{poolLimit: p.Limit, poolOpen: p.Open, poolIdle: p.Idle, poolWaiting: p.Waiting} {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), p.HostGroup, p.Address)
		}
		for reason, n := range p.Pinned {
			out <- prometheus.MustNewConstMetric(poolPinned, prometheus.GaugeValue, float64(n), p.HostGroup, p.Address, reason)
		}
		for result, n := range map[string]uint64{"opened": p.Opened, "reused": p.Reused, "refused": p.Refused} {
			out <- prometheus.MustNewConstMetric(poolTaken, prometheus.CounterValue, float64(n), p.HostGroup, p.Address, result)
		}
	}
}
