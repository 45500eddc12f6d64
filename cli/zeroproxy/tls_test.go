package main

import (
	"bytes"
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cli/daemon"
)

func TestClientsNeedTLS12(t *testing.T) {
	for _, c := range []struct {
		flag     string
		version  uint16
		admitted bool
	}{
		{"", tls.VersionTLS10, false}, {"", tls.VersionTLS11, false}, {"", tls.VersionTLS12, true}, {"", tls.VersionTLS13, true},
		{"1.0", tls.VersionTLS10, true},
	} {
		o := &options{name: "p1", data: t.TempDir()}
		o.app()
		if c.flag != "" {
			o.tlsLeast = c.flag
		}
		var log bytes.Buffer
		cfg, err := o.clientTLS(&daemon.Env{Log: hclog.New(&hclog.LoggerOptions{Output: &log}), Registry: prometheus.NewRegistry()})
		if err != nil {
			t.Fatal(err)
		}
		near, far := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- tls.Server(far, cfg).HandshakeContext(t.Context()) }()
		err = tls.Client(near, &tls.Config{InsecureSkipVerify: true, MinVersion: c.version, MaxVersion: c.version}).HandshakeContext(t.Context())
		near.Close()
		<-served
		if told := strings.Contains(log.String(), "--tls-min-version"); (err == nil) != c.admitted || told == c.admitted {
			t.Errorf("%s with the flag %q: %v; the log has %q", tls.VersionName(c.version), c.flag, err, &log)
		}
	}
}
