package tunnels

import (
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/complete"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
)

// serviceFlags are the flags of "service put".
type serviceFlags struct {
	hosts, allow                  []string
	tokenRef, bandwidth           string
	open, drain                   bool
	proxyProtocol, maxConnections int
	idle, halfClose               time.Duration
}

func servicePutCommand(a *app.App) *cobra.Command {
	var f serviceFlags
	cmd := &cobra.Command{
		Use: "put NAME", Short: "Create or change a service", Args: command.OneName,
		Long: `Creates a service, or changes the given settings and keeps the others. A new service needs
--host. It gets a random token, which is printed once. Each proxy applies the limits to
its own connections.`,
		Example: `  zeroctl service put web --host 10.0.2.5:80 --host admin=10.0.2.6:8080
  zeroctl service put web --allow-from 10.0.0.0/8 --bandwidth 80Mbit
  zeroctl service put web --drain`,
		RunE: func(cmd *cobra.Command, args []string) error { return servicePut(a, cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.hosts, "host", nil, "target as `[field=]host:port`, repeatable; replaces all hosts; no field means default")
	flags.StringVar(&f.tokenRef, "token-ref", "", tokenRefHelp)
	flags.BoolVar(&f.open, "no-token", false, "admit everybody without a token; =false checks tokens again")
	flags.StringSliceVar(&f.allow, "allow-from", nil, "admit only sources in `network,...`; empty: all sources")
	flags.IntVar(&f.proxyProtocol, "proxy-protocol", 0, "send the target a PROXY header of `version` 1 or 2; 0: no header")
	flags.IntVar(&f.maxConnections, "max-connections", 0, "most connections at once; 0: only the proxy's own limit")
	flags.StringVar(&f.bandwidth, "bandwidth", "", "`rate` a second in each direction, such as 10MB or 80Mbit; 0: not throttled")
	flags.DurationVar(&f.idle, "idle-timeout", 0, "cut a connection that is silent this long; 0: never")
	flags.DurationVar(&f.halfClose, "half-close-timeout", 0, "cut a half-closed connection that is silent this long; 0: the proxy's default")
	flags.BoolVar(&f.drain, "drain", false, "refuse new connections and keep running ones; =false serves again")
	complete.Arg(a, cmd, serviceNames)
	return cmd
}

// servicePut reads, changes and writes the service. The keepers refuse the write if somebody changed the service in between.
func servicePut(a *app.App, cmd *cobra.Command, name string, f *serviceFlags) error {
	given := cmd.Flags().Changed
	// Check the flags before asking the keepers.
	if err := f.apply(given, new(api.ServiceSpec)); err != nil {
		return err
	}
	old, err := readService(cmd.Context(), a, name)
	result := tokenAnswer{Service: name, Result: "changed"}
	switch {
	case err == nil:
	case exit.APICode(err) != api.KeyMissing:
		return err
	case len(f.hosts) == 0:
		return exit.BadInputf("there is no service %q; a new service needs --host", name)
	default:
		old, result.Result = &api.Service{ServiceSpec: api.ServiceSpec{Name: name}}, "created"
	}
	request := api.ServicePutRequest{ServiceSpec: old.ServiceSpec, IfIndex: &old.Index}
	if err := f.apply(given, &request.ServiceSpec); err != nil {
		return err
	}
	if given("token-ref") || !request.Open && len(old.Tokens) == 0 {
		if request.TokenDigest, result.Token, err = newToken(a, cmd, f.tokenRef); err != nil {
			return err
		}
	}
	if request.Open {
		result.Warning = "the service checks no token: every allowed source can use it"
	}
	return writeToken(cmd.Context(), a, api.ServicePut, request, result)
}

// apply copies the given flags into a spec. The keepers validate the result.
func (f *serviceFlags) apply(given func(string) bool, s *api.ServiceSpec) (err error) {
	if f.open && given("token-ref") {
		return exit.Usagef("--no-token and --token-ref exclude each other")
	}
	for _, d := range []time.Duration{f.idle, f.halfClose} {
		if d != 0 && d < time.Millisecond {
			return exit.Usagef("timeout %s: want 0, or a millisecond or more", d)
		}
	}
	setIf(given("no-token") || given("token-ref"), &s.Open, f.open)
	setIf(given("drain"), &s.Draining, f.drain)
	setIf(given("allow-from"), &s.Allow, f.allow)
	setIf(given("proxy-protocol"), &s.ProxyProtocol, f.proxyProtocol)
	setIf(given("max-connections"), &s.MaxConnections, f.maxConnections)
	setIf(given("idle-timeout"), &s.IdleTimeoutMs, f.idle.Milliseconds())
	setIf(given("half-close-timeout"), &s.HalfCloseTimeoutMs, f.halfClose.Milliseconds())
	if given("host") {
		s.Hosts, err = parseHosts(f.hosts)
	}
	if given("bandwidth") && err == nil {
		s.BytesPerSecond, err = parseRate(f.bandwidth)
	}
	return err
}

func setIf[T any](given bool, field *T, value T) {
	if given {
		*field = value
	}
}

func parseHosts(list []string) (hosts []api.ServiceHost, _ error) {
	for _, entry := range list {
		field, address, named := strings.Cut(entry, "=")
		if !named {
			field, address = api.DefaultField, field
		}
		host, port, err := net.SplitHostPort(address)
		if err != nil || field == "" || host == "" || port == "" || strings.Contains(port, "/") {
			return nil, exit.Usagef("--host %q: want [field=]host:port, such as 10.0.2.5:80 or admin=[fd00::6]:http", entry)
		}
		hosts = append(hosts, api.ServiceHost{Field: field, Host: host, Service: port})
	}
	return hosts, nil
}

// parseRate returns bytes a second.
func parseRate(rate string) (int64, error) {
	n, err := literal.Rate(rate)
	if err != nil {
		return 0, exit.Usagef("--bandwidth %q: %w", rate, err)
	}
	if n >= 1<<50 {
		return 0, exit.Usagef("--bandwidth %q: want less than 1024TiB", rate)
	}
	return n, nil
}
