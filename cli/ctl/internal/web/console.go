package web

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"path"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/backups"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/transport/auth"
)

// consoleFlags are the flags of "zeroctl console".
type consoleFlags struct {
	listen, url, logins, cert, key string
	login                          bool
}

// Command is "zeroctl console".
func Command(a *app.App) *cobra.Command {
	var f consoleFlags
	cmd := &cobra.Command{
		Use: "console", Short: "Serve the web console and its JSON API", Args: cobra.NoArgs,
		Long: `Prints the console's address, and serves it until it is interrupted. Without a login the
console only reads, and listens only on loopback. --login prints a link that lets you act
in your own name. --logins names a file of people, for a console that a team shares.

With the storage flags, which need Linux, the page of backups shows what a restore can reach.`,
		Example: `  zeroctl console
  zeroctl console --login --storage /mnt/backups
  zeroctl console --logins logins.yaml --url https://ops.example.com/zero/`,
	}
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "listen", "127.0.0.1:7400", "`host:port` to serve on; beyond loopback it needs a login, and a --url with https or localhost")
	flags.BoolVar(&f.login, "login", false, "print a login link with a new token")
	flags.StringVar(&f.logins, "logins", "", "YAML `file` of the people who may log in")
	flags.StringVar(&f.url, "url", "", "`address` that browsers use, with any path prefix")
	flags.StringVar(&f.cert, "tls-cert", "", "certificate `file` to serve https with, PEM")
	flags.StringVar(&f.key, "tls-key", "", "key `file` of that certificate")
	return backups.WithOptionalStorage(a, cmd, func(ctx context.Context, storage console.Storage) error { return serveConsole(ctx, a, &f, storage) })
}

// check refuses a console that strangers could read, or whose tokens would cross the network in clear. It returns --url, or nil.
func (f *consoleFlags) check() (public *url.URL, err error) {
	host, _, err := net.SplitHostPort(f.listen)
	if err != nil {
		return nil, exit.Usagef("--listen %q: want host:port", f.listen)
	}
	if f.url != "" {
		public, err = url.Parse(strings.TrimSuffix(f.url, "/") + "/")
		if err != nil || public.Scheme != "http" && public.Scheme != "https" || public.Hostname() == "" || public.User != nil ||
			public.RawQuery != "" || public.Fragment != "" || public.Path != "/" && path.Clean(public.Path)+"/" != public.Path {
			return nil, exit.Usagef("--url: want an address such as https://ops.example.com/zero/")
		}
	}
	switch {
	case f.login && f.logins != "":
		return nil, exit.Usagef("give --login or --logins, not both")
	case (f.cert == "") != (f.key == ""):
		return nil, exit.Usagef("--tls-cert and --tls-key go together")
	case console.Loopback(host):
	case !f.login && f.logins == "":
		return nil, exit.Usagef("--listen %s: without --login or --logins the console listens only on loopback", f.listen)
	case public != nil && console.Loopback(public.Hostname()): // a container's port that is published on its machine's loopback
	case public == nil || public.Scheme != "https":
		return nil, exit.Usagef("--listen %s: give the https address that browsers use as --url, and serve it with --tls-cert or a reverse proxy", f.listen)
	}
	return public, nil
}

func serveConsole(ctx context.Context, a *app.App, f *consoleFlags, storage console.Storage) error {
	public, err := f.check()
	if err != nil {
		return err
	}
	if err := a.Conn.Identify(); err != nil {
		return err
	}
	cfg := console.Config{URL: public, Storage: storage, Timeout: a.Conn.Timeout, Logger: hclog.New(&hclog.LoggerOptions{Name: "console", Output: a.Streams.Err})}
	if a.Conn.Verbose {
		cfg.Logger.SetLevel(hclog.Debug)
	}
	watch := &leavers{file: f.logins, own: a.Conn.Network().Trust, log: cfg.Logger}
	if cfg.Logins, err = consoleLogins(a, f, watch); err != nil {
		return err
	}
	if cfg.Source, err = consoleSource(a); err != nil {
		return err
	}
	listener, address, err := f.open(cfg.Logger)
	if err != nil {
		return err
	}
	defer listener.Close()
	watch.read, cfg.Left = cfg.Source.Read, watch.left
	defer watch.follow(ctx)()
	if public != nil {
		address = public.String()
	}
	said := map[string]string{"url": address, "listen": listener.Addr().String()}
	if f.login {
		said["login"] = address + "login#" + cfg.Logins[0].Token
	}
	if err := a.Printer.Answer(printer.Output{JSON: said, Text: func(t *text.Writer) {
		t.Line("console: %s", address)
		if f.login {
			t.Line("log in as %s: %s", cfg.Logins[0].Name, said["login"])
		}
	}}); err != nil {
		return err
	}
	return console.New(cfg).Serve(ctx, listener)
}

// open listens, and returns the address for a browser on this machine.
func (f *consoleFlags) open(log hclog.Logger) (net.Listener, string, error) {
	var secure *tls.Config
	if f.cert != "" {
		pair, err := auth.Load(f.cert, f.key, log)
		if err != nil {
			return nil, "", exit.BadInputf("--tls-cert and --tls-key: %w", err)
		}
		secure = &tls.Config{GetCertificate: pair.Get, MinVersion: tls.VersionTLS12}
	}
	listener, err := net.Listen("tcp", f.listen)
	if err != nil {
		return nil, "", exit.BadInputf("cannot listen on %s: %s; --listen chooses another address", f.listen, connection.NetReason(err))
	}
	if secure != nil {
		return tls.NewListener(listener, secure), fmt.Sprintf("https://%s/", listener.Addr()), nil
	}
	return listener, fmt.Sprintf("http://%s/", listener.Addr()), nil
}
