package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/reload"
	"github.com/zerokeeper/zero/cli/internal/serviceaddress"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/drill"
)

const defaultMySQL = "127.0.0.1:3306"

// options are the proxy's flags.
type options struct {
	network link.Network
	process *reload.Process

	drainIdle, reloadDrain time.Duration

	name      string
	cluster   string
	data      string
	keepers   []string
	mysql     string
	advertise string
	restrict  func(address string, ln net.Listener) net.Listener // applies --local-networks; optional
	socket    string
	balancers []string
	drain     time.Duration
	lendToken daemon.Secret
	tls       bool
	tlsCert   string
	tlsKey    string
	tlsLeast  string
	dev       bool
	rehearse  time.Duration
	frames    frameOptions
	zabbix    zabbixOptions

	digests     bool
	slowLog     string
	slowLogSize settings.Size

	behind  string
	address serviceaddress.Client

	mysqlReader string
	reader      readerPort
}

func (o *options) app() daemon.App {
	o.rehearse = drill.DefaultEvery
	o.mysql, o.drain = defaultMySQL, 20*time.Second
	o.drainIdle, o.reloadDrain = 4*time.Second, time.Hour
	o.tls, o.tlsLeast = true, "1.2"
	o.digests, o.slowLogSize = true, mysql.DefaultSlowLogSize
	return daemon.App{
		Name:  "zeroproxy",
		Short: "zeroproxy serves MySQL clients and holds their writes while the primary moves",
		Example: `  zeroproxy --name p1 --cluster shop --data /var/lib/zero/p1 --mysql 0.0.0.0:3306 --advertise 10.0.0.11:3306 \
            --keepers 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001 --http 10.0.0.11:7201

  # Services and tunnels, without MySQL:
  zeroproxy --name n1 --data /var/lib/zero/n1 --frame-listen 10.0.0.21:4885 --keepers 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001`,
		HTTP: "127.0.0.1:7201",
		Flags: slices.Concat([]settings.Flag{
			{Name: "name", Value: &o.name, Arg: "name", Usage: "name of this proxy, unique in its cluster (default: from its certificate, or the hostname)"},
			{Name: "cluster", Value: &o.cluster, Arg: "name", Usage: "config_name of the configuration that this proxy runs; required to serve MySQL clients"},
			{Name: "data", Value: &o.data, Arg: "dir", Usage: "this proxy's own data directory; required"},
			{Name: "keepers", Value: &o.keepers, Arg: "host:port,…", Usage: "control ports (--listen) of the keepers; required"},
			{Name: "mysql", Value: &o.mysql, Arg: "host:port", Usage: "listen address for MySQL clients"},
			{Name: "mysql-reader", Value: &o.mysqlReader, Arg: "host:port", Usage: "listen address for read-only sessions on a replica, from defaults version 4, or none (default: port 6034 beside --mysql, unless that is an unusual port on loopback)"},
			{Name: "mysql-socket", Value: &o.socket, Arg: "path", Usage: "additional unix socket for MySQL clients on this host"},
			{Name: "proxy-protocol", Value: &o.balancers, Arg: "network,…", Usage: "networks of load balancers that send the client's address (PROXY protocol 1 or 2)"},
			{Name: "advertise", Value: &o.advertise, Arg: "host:port", Usage: "address that clients connect to, as shown to operators (default: --mysql)"},
			{Name: "behind", Value: &o.behind, Arg: "host:port", Usage: "address of a load balancer or Service in front of the proxies, which zeroctl user add prints"},
			{Name: "tls", Value: &o.tls, Usage: "offer TLS to MySQL clients"},
			{Name: "tls-cert", Value: &o.tlsCert, Arg: "file", Usage: "PEM certificate chain for MySQL clients, reloaded on change (default: self-signed, kept in --data)"},
			{Name: "tls-key", Value: &o.tlsKey, Arg: "file", Usage: "key of --tls-cert, PEM (default: in the same file)"},
			{Name: "tls-min-version", Value: &o.tlsLeast, Arg: "version", Usage: "minimum TLS version for MySQL clients: 1.0, 1.1, 1.2 or 1.3"},
			{Name: "digests", Value: &o.digests, Usage: "count and time statements, for zeroctl proxy top and the latency histograms"},
			{Name: "slow-log", Value: &o.slowLog, Arg: "file", Usage: "log statements that take slow_log_time or longer, without their literals"},
			{Name: "slow-log-size", Value: &o.slowLogSize, Usage: "size at which the slow log is renamed with the ending .1"},
			{Name: "drain-timeout", Value: &o.drain, Arg: "duration", Usage: "how long running transactions and relays may continue at shutdown; keep it a few seconds below --shutdown-timeout"},
			{Name: "drain-idle-timeout", Value: &o.drainIdle, Arg: "duration", Usage: "how long an open transaction may send nothing at shutdown, before it is rolled back"},
			{Name: "reload-drain-timeout", Value: &o.reloadDrain, Arg: "duration", Usage: "how long the old process serves its sessions and relays after a reload, before it shuts down"},
			{Name: "lend-token-ref", Value: &o.lendToken, Arg: "reference", Usage: "token with which this proxy borrows leases from agents while no keeper is reachable (failsafe): ${file:/path} or ${env:NAME}"},
			{Name: "rehearse-every", Value: &o.rehearse, Usage: "interval of readiness checks"},
			{Name: "dev", Value: &o.dev, Usage: "accept literal passwords in configurations"},
		}, o.network.Flags("zeroproxy"), o.frames.flags(), o.zabbix.flags()),
		Validate:   func() error { return o.process.Report(o.validate()) },
		Run:        func(ctx context.Context, env *daemon.Env) error { return o.process.Report(o.run(ctx, env)) },
		ListenHTTP: o.listenHTTP,
		Commands:   []*cobra.Command{o.reloadCommand(), o.resetCommand(), addressCommand(), link.TrustCommand(&o.data)},
	}
}

func (o *options) validate() (err error) {
	if err := drill.ValidateEvery(o.rehearse); err != nil {
		return fmt.Errorf("--rehearse-every: %w", err)
	}
	if o.name, err = o.network.Name(o.name, o.data); err != nil {
		return err
	}
	if _, _, err := net.SplitHostPort(o.behind); err != nil && o.behind != "" {
		return fmt.Errorf("--behind: %q: want host:port", o.behind)
	}
	if o.advertise == "" {
		o.advertise = o.mysql
	} else if host, port, err := net.SplitHostPort(o.advertise); err == nil {
		o.advertise = net.JoinHostPort(host, port) // a template for both families also puts an IPv4 address in brackets
	}
	if _, _, err := net.SplitHostPort(o.mysql); err != nil {
		return fmt.Errorf("--mysql: %w", err)
	}
	if _, _, err := net.SplitHostPort(o.mysqlReader); err != nil && o.mysqlReader != "" && o.mysqlReader != noReaderPort {
		return fmt.Errorf("--mysql-reader: %q: want host:port or %s", o.mysqlReader, noReaderPort)
	}
	if err := link.CheckKeepers(o.keepers); err != nil {
		return err
	}
	if o.lendToken.Given() {
		if _, err := o.lendToken.Resolve(o.dev); err != nil {
			return fmt.Errorf("--lend-token-ref: %w", err)
		}
	}
	if _, err := mysql.ParseNetworks(o.balancers); err != nil {
		return fmt.Errorf("--proxy-protocol: %w", err)
	}
	if _, ok := tlsVersions[o.tlsLeast]; !ok {
		return fmt.Errorf("--tls-min-version: %q: want 1.0, 1.1, 1.2 or 1.3", o.tlsLeast)
	}
	switch {
	case o.tlsCert == "" && o.tlsKey != "":
		return fmt.Errorf("--tls-key has no effect without --tls-cert")
	case o.tlsCert != "" && !o.tls:
		return fmt.Errorf("--tls-cert has no effect with --tls=false")
	case o.cluster == "" && (len(o.frames.listen) == 0 && !o.zabbix.enabled() || o.mysql != defaultMySQL || o.socket != ""):
		return fmt.Errorf("--cluster is needed: the config_name of the configuration to run")
	case o.slowLog != "" && !o.digests:
		return fmt.Errorf("--slow-log needs --digests")
	case o.slowLogSize < 1<<20:
		return fmt.Errorf("--slow-log-size must be at least 1MiB")
	case o.data == "":
		return fmt.Errorf("--data is needed: the proxy stores its state there")
	case len(o.keepers) == 0:
		return fmt.Errorf("--keepers is needed")
	case o.drainIdle <= 0 || o.reloadDrain <= 0:
		return fmt.Errorf("--drain-idle-timeout and --reload-drain-timeout must be above 0")
	case o.drain <= 0:
		return fmt.Errorf("--drain-timeout must be above 0")
	}
	if err := o.zabbix.validate(o.name); err != nil {
		return err
	}
	return o.frames.validate(o.dev)
}
