package clone

import "github.com/prometheus/client_golang/prometheus"

// metrics makes a Recipient a prometheus.Collector.
type metrics struct {
	outcomes *prometheus.CounterVec
	received prometheus.Counter
	all      []prometheus.Collector
}

func newMetrics(j *journal) metrics {
	m := metrics{
		outcomes: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "zero_clone_outcomes_total", Help: "Clones into this server that have ended."}, []string{"state"}),
		received: prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_clone_received_bytes_total", Help: "Bytes received from donors, before compression."}),
	}
	for _, state := range []State{Done, Failed, Cancelled} {
		m.outcomes.WithLabelValues(string(state))
	}
	m.all = []prometheus.Collector{
		m.outcomes, m.received,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "zero_clone_in_progress", Help: "1 while a clone into this server runs."},
			func() float64 { return one(j.read().Status.State == Running) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "zero_clone_duration_seconds", Help: "Duration of the last clone; 0 while one runs."},
			func() float64 { s := j.read().Status; return max(0, s.Ended.Sub(s.Started).Seconds()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "zero_clone_kept_directories", Help: "Directories with data that clones have replaced."},
			func() float64 { return float64(len(j.read().Kept)) }),
	}
	return m
}

func (m metrics) count(s Status) { m.outcomes.WithLabelValues(string(s.State)).Inc() }

// Describe implements prometheus.Collector.
func (m metrics) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, to) }

// Collect implements prometheus.Collector.
func (m metrics) Collect(to chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(to)
	}
}

var (
	donating = prometheus.NewDesc("zero_clone_donating", "1 while this server is a donor.", nil, nil)
	donated  = prometheus.NewDesc("zero_clone_sent_bytes_total", "Bytes sent to recipients, before compression.", nil, nil)
)

// Describe implements prometheus.Collector.
func (d *Donor) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(d, to) }

// Collect implements prometheus.Collector.
func (d *Donor) Collect(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(donating, prometheus.GaugeValue, one(d.busy.Load()))
	to <- prometheus.MustNewConstMetric(donated, prometheus.CounterValue, float64(d.sent.Load()))
}

func one(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
