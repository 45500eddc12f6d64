package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/proxy/monitor"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const zabbixPort = "10051"

var (
	zabbixName = regexp.MustCompile(`^[\w. -]{1,128}$`)
	plainName  = regexp.MustCompile(`^[\w.-]+$`)
)

// zabbixOptions are the flags of the reports to a Zabbix server.
type zabbixOptions struct {
	servers, from          []string
	listen, name, prefix   string
	version                string
	interval               time.Duration
	bufferMiB              int64
	ca, cert, key, subject string

	sources []netip.Prefix // validate sets them
}

func (o *zabbixOptions) flags() []settings.Flag {
	o.prefix, o.version, o.interval, o.bufferMiB = "zero", "6.0", time.Minute, 256
	return []settings.Flag{
		{Name: "zabbix-server", Value: &o.servers, Arg: "host:port,…", Usage: "report the fleet as an active Zabbix proxy to this server, or to the nodes of its HA cluster (default: off)"},
		{Name: "zabbix-name", Value: &o.name, Arg: "name", Usage: "name of the active proxy in Zabbix (default: --name)"},
		{Name: "zabbix-listen", Value: &o.listen, Arg: "host:port", Usage: "report the fleet as a passive Zabbix proxy at this address (default: off)"},
		{Name: "zabbix-from", Value: &o.from, Arg: "network,…", Usage: "addresses of the Zabbix server; required with --zabbix-listen"},
		{Name: "zabbix-version", Value: &o.version, Arg: "version", Usage: "version of the Zabbix server, 6.0 or 7.0; an active proxy finds it out"},
		{Name: "zabbix-prefix", Value: &o.prefix, Arg: "text", Usage: "start of the fleet's host names in Zabbix"},
		{Name: "zabbix-config-interval", Value: &o.interval, Arg: "duration", Usage: "how often to fetch the items from Zabbix, and to repeat registrations and availability"},
		{Name: "zabbix-buffer-mib", Value: &o.bufferMiB, Arg: "number", Usage: "disk space in MiB for values that wait for Zabbix; a full buffer drops its oldest values"},
		{Name: "zabbix-tls-ca-file", Value: &o.ca, Arg: "file", Usage: "PEM certificates of the CA that signed the Zabbix server's certificate (default: no TLS)"},
		{Name: "zabbix-tls-cert-file", Value: &o.cert, Arg: "file", Usage: "PEM certificate chain to present to Zabbix, reloaded on change"},
		{Name: "zabbix-tls-key-file", Value: &o.key, Arg: "file", Usage: "RSA key of --zabbix-tls-cert-file, PEM (default: in the same file)"},
		{Name: "zabbix-tls-subject", Value: &o.subject, Arg: "subject", Usage: "subject of the Zabbix server's certificate, such as CN=zabbix,O=Example; required with TLS"},
	}
}

func (o *zabbixOptions) enabled() bool { return len(o.servers) > 0 || o.listen != "" }

func (o *zabbixOptions) validate(proxyName string) error {
	encrypted := o.ca+o.cert+o.key+o.subject != ""
	if !o.enabled() {
		if encrypted || o.name != "" || len(o.from) > 0 {
			return errors.New("the Zabbix flags have no effect without --zabbix-server or --zabbix-listen")
		}
		return nil
	}
	o.name = cmp.Or(o.name, proxyName)
	switch {
	case len(o.servers) > 0 && o.listen != "":
		return errors.New("give either --zabbix-server for an active proxy, or --zabbix-listen for a passive proxy")
	case (o.listen != "") != (len(o.from) > 0):
		return errors.New("--zabbix-listen and --zabbix-from need each other")
	case !zabbixName.MatchString(o.name):
		return fmt.Errorf("--zabbix-name: %q: want at most 128 letters, digits, spaces, dots, dashes and underscores", o.name)
	case !plainName.MatchString(o.prefix) || len(o.prefix) > 32:
		return fmt.Errorf("--zabbix-prefix: %q: want 1 to 32 letters, digits, dots, dashes and underscores", o.prefix)
	case o.version != "6.0" && o.version != "7.0":
		return fmt.Errorf("--zabbix-version: %q: want 6.0 or 7.0", o.version)
	case o.interval < time.Second:
		return errors.New("--zabbix-config-interval must be at least 1s")
	case o.bufferMiB < 1 || o.bufferMiB > 4096:
		return errors.New("--zabbix-buffer-mib must be from 1 to 4096")
	case encrypted && (o.ca == "" || o.cert == "" || o.subject == ""):
		return errors.New("TLS needs --zabbix-tls-ca-file, --zabbix-tls-cert-file and --zabbix-tls-subject")
	}
	return o.validateAddresses()
}

func (o *zabbixOptions) validateAddresses() (err error) {
	for i, server := range o.servers {
		host, port, err := net.SplitHostPort(server)
		if err != nil {
			host, port = strings.Trim(server, "[]"), zabbixPort
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || net.ParseIP(host) == nil && !plainName.MatchString(host) {
			return fmt.Errorf("--zabbix-server: %q: want host or host:port, with commas between the nodes", server)
		}
		o.servers[i] = net.JoinHostPort(host, port)
	}
	if _, port, _ := net.SplitHostPort(o.listen); o.listen != "" && port == "" { // the port is empty after an error
		return fmt.Errorf("--zabbix-listen: %q: want host:port", o.listen)
	}
	if o.sources, err = mysql.ParseNetworks(o.from); err != nil {
		return fmt.Errorf("--zabbix-from: %w", err)
	}
	return nil
}

// startZabbix starts the reports if the flags ask for them. The caller holds the data directory's lock until stop has returned.
func (o *options) startZabbix(ctx context.Context, env *daemon.Env) (stop func(), err error) {
	z, log := &o.zabbix, env.Log.Named("zabbix")
	if !z.enabled() {
		return func() {}, nil
	}
	cfg := monitor.Config{
		Name: z.name, Servers: z.servers, From: z.sources, Prefix: z.prefix, Endpoints: o.keepers, Refresh: z.interval,
		Dir: filepath.Join(o.data, "zabbix"), BufferBytes: z.bufferMiB << 20, Version: z.version, Logger: log,
	}
	if z.cert != "" {
		if cfg.TLS, err = monitor.LoadTLS(z.ca, z.cert, cmp.Or(z.key, z.cert), z.subject, log); err != nil {
			return nil, fmt.Errorf("load the certificates for Zabbix: %w", err)
		}
	}
	// The reports have their own connections, so that no heartbeat waits behind them.
	keepers, err := o.network.Keepers(link.Caller{
		Keepers: o.keepers, Hello: api.HelloRequest{Role: api.RoleViewer, ID: o.name},
		PlainHello: &api.HelloRequest{Role: api.RoleOperator, ID: o.name}, // older keepers know no viewer
	})
	if err != nil {
		return nil, err
	}
	cfg.Keepers = keepers
	if z.listen != "" {
		open := func() (net.Listener, error) { return new(net.ListenConfig).Listen(ctx, "tcp", z.listen) }
		if cfg.Listener, err = o.process.Listen("zabbix "+z.listen, open); err != nil {
			return nil, errors.Join(fmt.Errorf("--zabbix-listen: %w", err), keepers.Close())
		}
	}
	reporter := monitor.New(cfg)
	env.Registry.MustRegister(reporter.Metrics()...)
	log.Info("reporting to Zabbix", "name", z.name, "servers", z.servers, "listen", z.listen, "tls", cfg.TLS != nil)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	stop = sync.OnceFunc(func() { cancel(); running.Wait(); keepers.Close() })
	// Only one process reports, because the buffer is in the data directory. A server that calls in between waits in the port's queue.
	o.process.Add(reload.Part{Start: func() error { running.Go(func() { reporter.Run(ctx) }); return nil }, Release: stop})
	return stop, nil
}
