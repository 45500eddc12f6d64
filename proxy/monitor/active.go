package monitor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	// reportInterval is the pause between reports. An empty report serves as a heartbeat and fetches tasks.
	reportInterval = time.Second
	// configRetry is the longest pause after a failed request for the configuration.
	configRetry = 5 * time.Second
	dialTimeout = 3 * time.Second
)

// runActive calls the server until ctx ends.
func (r *Reporter) runActive(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { r.repeat(ctx, &r.configuring, min(configRetry, r.cfg.Refresh), r.reload, r.fetchConfig) })
	upload := true
	r.repeat(ctx, &r.delivering, reportInterval, nil, func(conn net.Conn) (time.Duration, error) {
		report := r.outbox.report(time.Now(), upload)
		report.Request, report.Host = zabbix.ProxyData, r.cfg.Name
		answer, err := r.exchange(conn, report)
		if err != nil {
			return 0, err
		}
		if answer.Upload != "" {
			upload = answer.Upload != zabbix.UploadDisabled
		}
		if err := r.takeAnswer(report, answer); err != nil || report.More == 1 {
			return 0, err
		}
		return reportInterval, nil
	})
}

// request uses one connection, and returns the pause before the next request.
type request func(net.Conn) (time.Duration, error)

// repeat sends a request again and again. It stays with a server node until that node fails. wake, if not nil, ends a pause.
func (r *Reporter) repeat(ctx context.Context, health *condition, retry time.Duration, wake <-chan struct{}, send request) {
	node := 0
	for pause := time.Duration(0); rest(ctx, pause, wake); {
		var failures error
		for range r.cfg.Servers {
			var err error
			if pause, err = r.call(ctx, r.cfg.Servers[node], send); err == nil {
				failures = nil
				break
			}
			failures = errors.Join(failures, fmt.Errorf("%s: %w", r.cfg.Servers[node], err))
			pause, node = retry, (node+1)%len(r.cfg.Servers)
		}
		if ctx.Err() == nil {
			health.set(failures)
		}
	}
}

// rest waits for a pause or for wake, and reports whether ctx goes on.
func rest(ctx context.Context, pause time.Duration, wake <-chan struct{}) bool {
	select {
	case <-time.After(pause):
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// dial connects to a node of the server.
func (c Config) dial(ctx context.Context, server string) (net.Conn, error) {
	dialer := resolve.Dialer{Net: net.Dialer{Timeout: dialTimeout}}
	if c.TLS != nil {
		return dialer.DialTLS(ctx, "tcp", server, c.TLS)
	}
	return dialer.DialContext(ctx, "tcp", server)
}

func (r *Reporter) call(ctx context.Context, server string, send request) (time.Duration, error) {
	conn, err := r.dial(ctx, server)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // interrupts the request
	pause, err := send(conn)
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("closed without an answer (%w): the server is stopping, or its log says why it refuses the proxy %q", err, r.cfg.Name)
	}
	return pause, err
}
