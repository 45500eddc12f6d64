package expiry

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/transport/auth"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func certificate(t *testing.T) (file string, period auth.Validity) {
	file = filepath.Join(t.TempDir(), "tls.pem")
	cert, err := auth.Pinned(file)
	must(t, err)
	return file, auth.Validity{From: cert.Leaf.NotBefore, Until: cert.Leaf.NotAfter}
}

func TestEachChangeIsLoggedOnce(t *testing.T) {
	file, period := certificate(t)
	var log strings.Builder
	w := &watcher{log: hclog.New(&hclog.LoggerOptions{Output: &log}), files: func() []File { return []File{Chain("tls-cert", file, "")} }}
	for _, step := range []struct {
		now         time.Time
		level, text string
	}{
		{period.From.Add(-time.Second), "[ERROR]", "it is not valid before"},
		{period.From, "[INFO]", messageValid},
		{period.Until.Add(-warnAhead), "", ""},
		{period.Until, "[WARN]", messageSoon},
		{period.Until.Add(time.Second), "[ERROR]", "it has expired since"},
	} {
		log.Reset()
		w.look(step.now)
		w.look(step.now)
		got := log.String()
		if strings.Count(got, file) != min(len(step.level), 1) || !strings.Contains(got, step.level) || !strings.Contains(got, step.text) {
			t.Errorf("at %v: got %q, want %s %s", step.now, got, step.level, step.text)
		}
	}
}

func TestMetricsFollowTheFiles(t *testing.T) {
	file, period := certificate(t)
	files := []File{Chain("tls-cert", file, ""), CA("tls_ca", file), CA("tls_ca", file), CA("unset", ""), CA("missing", file+".none")}
	registry := prometheus.NewPedanticRegistry()
	defer Watch(hclog.NewNullLogger(), registry, func() []File { return files })()
	check := func(settings ...string) {
		t.Helper()
		families, err := registry.Gather()
		must(t, err)
		var got, want string
		for _, family := range families {
			for _, m := range family.Metric {
				got += fmt.Sprintln(family.GetName(), m.Label[0].GetValue(), m.Label[1].GetValue(), int64(m.GetGauge().GetValue()))
			}
		}
		for i, at := range []time.Time{period.Until, period.From} {
			for _, setting := range settings {
				want += fmt.Sprintln("zero_daemon_certificate_"+[]string{"expiry", "start"}[i]+"_seconds", file, setting, at.Unix())
			}
		}
		if got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
	check("tls-cert", "tls_ca")
	must(t, os.WriteFile(file, []byte("half a renewal"), 0o600))
	check("tls-cert", "tls_ca")
	files = files[:1]
	check("tls-cert")
}
