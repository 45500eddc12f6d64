package expiry

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery = time.Minute
	warnAhead = 14 * 24 * time.Hour // as the alert ZeroCertificateExpiring
)

const (
	messageInvalid = "a certificate is not valid now, and peers that verify it cannot connect; replace the file or correct the clock, without a restart"
	messageSoon    = "a certificate expires soon; replace the file, without a restart"
	messageValid   = "a certificate was renewed or has become valid"
)

var (
	labels    = []string{"setting", "file"}
	startDesc = prometheus.NewDesc("zero_daemon_certificate_start_seconds", "When a certificate or CA file becomes valid, in unix time.", labels, nil)
	endDesc   = prometheus.NewDesc("zero_daemon_certificate_expiry_seconds", "When a certificate or CA file expires, in unix time.", labels, nil)
)

// File is a PEM file that a setting names. An empty path means that the setting is not in use.
type File struct {
	setting, path string
	key           string // empty for a CA
}

// Chain describes a certificate that the daemon shows. An empty key is in the same file.
func Chain(setting, path, key string) File { return File{setting, path, cmp.Or(key, path)} }

// CA describes the authorities by which the daemon verifies its peers.
func CA(setting, path string) File { return File{setting: setting, path: path} }

func (f File) validity() (auth.Validity, error) {
	if f.key == "" {
		return auth.CAValidity(f.path)
	}
	return auth.ChainValidity(f.path, f.key)
}

// Watch reads the files now, once a minute and at each scrape, until stop is called. The list may change.
func Watch(log hclog.Logger, registry prometheus.Registerer, files func() []File) (stop func()) {
	w := &watcher{log: log.Named("tls"), files: files}
	w.look(time.Now())
	registry.MustRegister(w)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for wait.Sleep(ctx, lookEvery) {
			w.look(time.Now())
		}
	})
	return func() { cancel(); running.Wait() }
}

type watcher struct {
	log   hclog.Logger
	files func() []File

	mu    sync.Mutex
	known map[File]state // replaced as a whole
}

type state struct {
	auth.Validity
	warning string // the last message, if it still applies
}

// look reads the files, and logs what has changed.
func (w *watcher) look(now time.Time) map[File]state {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := map[File]state{}
	for _, f := range w.files() {
		if _, done := next[f]; done || f.path == "" {
			continue
		}
		last, known := w.known[f]
		period, err := f.validity()
		if err != nil { // the file's user reports that, and goes on with the former content
			w.log.Debug("cannot read the dates of a certificate", "setting", f.setting, "error", err)
			if !known {
				continue
			}
			period = last.Validity
		}
		next[f] = state{period, w.tell(f, period, now, last.warning)}
	}
	w.known = next
	return next
}

// tell logs a file's warning unless it is the last one, and returns it.
func (w *watcher) tell(f File, period auth.Validity, now time.Time, last string) (warning string) {
	level, args := hclog.Info, []any{"setting", f.setting, "file", f.path}
	if err := period.Check(now); err != nil {
		level, warning, args = hclog.Error, messageInvalid, append(args, "error", err)
	} else {
		args = append(args, "valid-until", period.Until.UTC().Format(time.RFC3339))
		if period.Until.Sub(now) < warnAhead {
			level, warning = hclog.Warn, messageSoon
		}
	}
	if warning != last {
		w.log.Log(level, cmp.Or(warning, messageValid), args...)
	}
	return warning
}

// Describe implements prometheus.Collector.
func (w *watcher) Describe(ch chan<- *prometheus.Desc) {
	ch <- startDesc
	ch <- endDesc
}

// Collect implements prometheus.Collector.
func (w *watcher) Collect(ch chan<- prometheus.Metric) {
	for f, s := range w.look(time.Now()) {
		path := strings.ToValidUTF8(f.path, "?")
		ch <- prometheus.MustNewConstMetric(startDesc, prometheus.GaugeValue, float64(s.From.Unix()), f.setting, path)
		ch <- prometheus.MustNewConstMetric(endDesc, prometheus.GaugeValue, float64(s.Until.Unix()), f.setting, path)
	}
}
