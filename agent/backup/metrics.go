package backup

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	jobs, stored, purged prometheus.Counter
	running, duration    prometheus.Gauge
	failures             *prometheus.CounterVec
}

func newMetrics(registry prometheus.Registerer) *metrics {
	with := promauto.With(registry)
	m := &metrics{
		jobs:     with.NewCounter(prometheus.CounterOpts{Name: "zero_backup_binlog_jobs_total", Help: "Binlog backups and flushes started."}),
		stored:   with.NewCounter(prometheus.CounterOpts{Name: "zero_backup_binlog_stored_bytes_total", Help: "Compressed bytes of binary logs uploaded."}),
		purged:   with.NewCounter(prometheus.CounterOpts{Name: "zero_backup_binlog_purged_files_total", Help: "Binary log files purged."}),
		running:  with.NewGauge(prometheus.GaugeOpts{Name: "zero_backup_binlog_in_progress", Help: "1 during a binlog backup or flush."}),
		duration: with.NewGauge(prometheus.GaugeOpts{Name: "zero_backup_binlog_duration_seconds", Help: "Duration of the last binlog backup or flush."}),
		failures: with.NewCounterVec(prometheus.CounterOpts{Name: "zero_backup_binlog_failures_total", Help: "Failed jobs, and failed rounds and gaps of continuous mode."}, []string{"phase"}),
	}
	for _, phase := range []string{phaseCheck, phaseFlush, phaseUpload, phaseVerify, phaseManifest, phasePurge, "continuous", "gap", "held"} {
		m.failures.WithLabelValues(phase) // an alert sees the first failure only as a rise from 0
	}
	return m
}

func (c *continuous) register(registry prometheus.Registerer) {
	promauto.With(registry).NewGaugeFunc(
		prometheus.GaugeOpts{Name: "zero_backup_binlog_lag_seconds", Help: "Every transaction committed longer ago than this is archived."},
		func() float64 { return c.status().Lag.Seconds() })
}
