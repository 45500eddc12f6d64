package hosts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/setup"
	"github.com/zerokeeper/zero/transport/literal"
	"github.com/zerokeeper/zero/transport/trust"
)

// maxToken bounds a token that is read from a file, in bytes.
const maxToken = 16 << 10

// hostCommand is one of the commands that add and remove whole hosts.
type hostCommand struct {
	app         *app.App
	options     setup.Options
	dryRun, yes bool
}

// Commands are "zeroctl setup", "join", "invite" and "leave".
func Commands(a *app.App) []*cobra.Command {
	one := func() *hostCommand { return &hostCommand{app: a} }
	return []*cobra.Command{one().setup(), one().join(), one().invite(), one().leave()}
}

func (c *hostCommand) setup() *cobra.Command {
	var arm bool
	cmd := c.planned(&cobra.Command{
		Use: "setup", Short: "Create a cluster on this host, and print the line for the next hosts", Args: cobra.NoArgs,
		Long: `Run it as root on the primary's host. It finds the server, writes all settings, generates
the passwords and starts the daemons. A second run does only what is left.

A server with data is adopted: it keeps its clients, and is not restarted. When the other
hosts have joined and the applications use the proxies, --arm compares the rows and turns
automatic failover on.

Each run begins with a preflight check of the host, the server, its accounts and its tables.
--dry-run without --group runs only that check, also on a replica's host.`,
		Example: "  zeroctl setup --dry-run\n  zeroctl setup --group orders\n  zeroctl setup --arm",
	}, func(ctx context.Context, s setup.Session, _ []string) (setup.Result, error) {
		if c.options.Hosts < 0 || c.options.Hosts > maxInvited {
			return setup.Result{}, exit.Usagef("--hosts: want 0 to %d", maxInvited)
		}
		if arm && c.options.Console != nil {
			return setup.Result{}, exit.Usagef("give --arm and --console in two calls")
		}
		if arm && c.options.ServiceAddress != "" {
			return setup.Result{}, exit.Usagef("give --arm and --service-address in two calls")
		}
		if arm && c.options.ClientAddress != nil {
			return setup.Result{}, exit.Usagef("give --arm and --client-address in two calls")
		}
		if !arm && c.options.AcceptUncompared {
			return setup.Result{}, exit.Usagef("--accept-uncompared needs --arm")
		}
		if arm {
			return s.Arm(ctx, c.options)
		}
		return s.Setup(ctx, c.options)
	})
	c.hostFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&arm, "arm", false, "end an adoption: the applications use the proxies, so start the primary's agent and automatic failover")
	f.BoolVar(&c.options.AcceptUncompared, "accept-uncompared", false, "with --arm: go on although some tables cannot be compared")
	writeAloneFlag(cmd, &c.options.WriteAlone)
	f.StringVar(&c.options.ServiceAddress, "service-address", "", "the virtual IP (VIP): a free `IP` address for the applications, which one ready proxy holds; also later, on any host; none removes it")
	choiceFlag(cmd, &c.options.ClientAddress, "client-address", "on MariaDB: the servers see each client's address, and believe the database hosts about it; =false turns that off")
	f.IntVar(&c.options.Hosts, "hosts", 2, "how many hosts the printed line admits")
	f.StringVar(&c.options.Snapshot, "snapshot", "", "rebuild a lost site from this `file` of its keepers; the server must have the restored data")
	f.StringVar(&c.options.CAFile, "ca-file", "", "with --snapshot: the saved `file` zerokeeper.join")
	return cmd
}

func (c *hostCommand) join() *cobra.Command {
	var file string
	cmd := c.planned(&cobra.Command{
		Use: "join ADDRESS [TOKEN]", Short: "Add this host to a fleet", Args: cobra.RangeArgs(1, 2),
		Long: `Run it as root, with the line that "zeroctl setup" or "zeroctl invite" printed. The server
is restarted. An empty one gets a clone, and a replica of the group's primary keeps its data.
Any other server is refused. A second run does only what is left.

Other users of this host can see a command line. With - as TOKEN it is read from the standard input.`,
		Example: "  zeroctl join 10.0.0.21 TOKEN\n  zeroctl join 10.0.0.21 --token-file token --roles proxy --yes",
	}, func(ctx context.Context, s setup.Session, args []string) (setup.Result, error) {
		token, err := c.token(ctx, args[1:], file)
		if err != nil {
			return setup.Result{}, err
		}
		return s.Join(ctx, args[0], token, c.options)
	})
	c.hostFlags(cmd)
	cmd.Flags().StringVar(&file, "token-file", "", "read the token from this `file`")
	cmd.Flags().BoolVar(&c.options.Restored, "restored", false, "after the loss of a site: the server has the group's restored data, and becomes its primary")
	return cmd
}

func (c *hostCommand) token(ctx context.Context, args []string, file string) ([]byte, error) {
	switch {
	case (len(args) == 0) == (file == ""):
		return nil, exit.Usagef("give the token once: as the second argument, as - for the standard input, or with --token-file")
	case file != "":
		f, err := os.Open(file)
		if err != nil {
			return nil, exit.BadInputf("--token-file: %w", err)
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, maxToken))
	case args[0] != "-":
		return []byte(args[0]), nil
	case c.app.Streams.InTTY:
		fmt.Fprint(c.app.Streams.Err, "Token: ")
	}
	line, err := input.Line(ctx, c.app)
	return []byte(line), err
}

// maxInvited is the most hosts that one token admits.
const maxInvited = 1024

func (c *hostCommand) invite() *cobra.Command {
	var in setup.Invitation
	cmd := c.planned(&cobra.Command{
		Use: "invite", Short: "Print the line with which a further host joins", Args: cobra.NoArgs,
		Long: `The line's token makes its holder an operator, so treat it like a password.
With --replace, a lost host's keeper, proxy, server and identities are removed first.

With --application the line is for an application's host, and gives no operator's right. That
host gets a local proxy: on loopback and a Unix socket, for only those accounts, without a vote.`,
		Example: "  zeroctl invite\n  zeroctl invite --replace db3\n  zeroctl invite --group billing --hosts 3\n  zeroctl invite --application app --hosts 10",
	}, func(ctx context.Context, s setup.Session, _ []string) (setup.Result, error) {
		if in.Hosts < 1 || in.Hosts > maxInvited || in.Valid < time.Second {
			return setup.Result{}, exit.Usagef("want 1 to %d for --hosts, and a second or more for --valid", maxInvited)
		}
		return s.Invite(ctx, in)
	})
	f := cmd.Flags()
	f.IntVar(&in.Hosts, "hosts", 1, "how many hosts the line admits")
	f.DurationVar(&in.Valid, "valid", setup.TokenLife, "how long the line works")
	f.StringVar(&in.Group, "group", "", "the hosts' group, which may be a new one (default: the only one)")
	f.Func("application", "invite applications' hosts, whose proxies serve only these `accounts`, with commas between them", in.AddAccounts)
	f.StringVar(&in.Replace, "replace", "", "first remove the lost host of this `name`")
	return cmd
}

func (c *hostCommand) leave() *cobra.Command {
	var l setup.Leaving
	cmd := c.planned(&cobra.Command{
		Use: "leave", Short: "Take this host out of its fleet, and leave a plain server", Args: cobra.NoArgs,
		Long: `Run it as root. The server keeps its data, forgets its source and becomes writable.
A primary leaves after a switchover, or as the last server of its group.
leave also takes back an interrupted setup or join.`,
	}, func(ctx context.Context, s setup.Session, _ []string) (setup.Result, error) {
		return s.Leave(ctx, l, c.options)
	})
	c.loginFlags(cmd)
	cmd.Flags().BoolVar(&l.KeepReplicating, "keep-replicating", false, "let the server stay a read-only replica of the present primary")
	cmd.Flags().BoolVar(&l.Local, "local", false, "do not ask the keepers, which are gone or have removed this host; the server stays read-only")
	return cmd
}

func (c *hostCommand) hostFlags(cmd *cobra.Command) {
	f, o := cmd.Flags(), &c.options
	f.StringVar(&o.Group, "group", "", "the server's host group")
	f.StringSliceVar(&o.Roles, "roles", nil, "any of keeper, proxy and agent (default: all, but no fourth keeper)")
	f.StringVar(&o.IP, "address", "", "the IP address or DNS name at which the others reach this `host`; a new one moves an installed host")
	f.StringVar(&o.Name, "name", "", "name of this host in the fleet (default: the hostname)")
	f.StringVar(&o.Zone, "zone", "", "rack or datacenter of this host")
	f.StringToIntVar(&o.Ports, "port", nil, "another port, as `name=number`, for keeper, proxy, agent, relay, keeper-http, proxy-http or agent-http")
	f.BoolVar(&o.Relay, "relay", false, "give the proxy a port for services and tunnels, also on a host that is set up already")
	f.StringVar(&o.Socket, "socket", "", "the server's unix socket, if it is not found")
	f.BoolVar(&o.RestartPrimary, "restart-primary", false, "restart an adopted primary, for settings such as log_bin or TLS")
	f.Func("console", "run the web console as a service on this `port`, with https and a login; =0 removes it", func(value string) error {
		port, err := strconv.ParseUint(value, 10, 16)
		if err != nil {
			return errors.New("want a port from 1 to 65535, or 0")
		}
		o.Console = new(int(port))
		return nil
	})
	f.Lookup("console").NoOptDefVal = "7400"
	c.loginFlags(cmd)
}

func writeAloneFlag(cmd *cobra.Command, choice **bool) {
	choiceFlag(cmd, choice, "write-alone", "asynchronous fallback, for two servers: the survivor goes on writing, with one copy of those writes; =false turns that off")
}

// choiceFlag leaves the choice nil unless the flag is given.
func choiceFlag(cmd *cobra.Command, choice **bool, name, usage string) {
	on, earlier := cmd.Flags().Bool(name, false, usage), cmd.PreRun
	cmd.PreRun = func(cmd *cobra.Command, args []string) {
		if earlier != nil {
			earlier(cmd, args)
		}
		if cmd.Flags().Changed(name) {
			*choice = on
		}
	}
}

func (c *hostCommand) loginFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.options.AdminUser, "dba-user", "", "the server's administrator (default root)")
	cmd.Flags().StringVar(&c.options.AdminPassword, "dba-password-ref", "", "password of --dba-user, as ${file:/path}")
}

// planned makes cmd show a plan, ask, and print the result of run.
func (c *hostCommand) planned(cmd *cobra.Command, run func(context.Context, setup.Session, []string) (setup.Result, error)) *cobra.Command {
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "show the plan, and change nothing")
	cmd.Flags().BoolVar(&c.yes, "yes", false, "carry the plan out without asking")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		result, err := run(cmd.Context(), c.session(), args)
		_, refused := errors.AsType[*setup.Refusal](err)
		switch {
		case err == nil:
			return c.app.Printer.Answer(printer.Output{JSON: result, Text: func(t *text.Writer) { hostResultText(t, result) }})
		case len(result.Obstacles) > 0: // the session has shown them to people
			return c.app.Printer.Answer(printer.Output{JSON: result, Text: func(*text.Writer) {}, Err: exit.BadInputf("%w", err)})
		case refused && exit.Of(err) == exit.Failed:
			return exit.BadInputf("%w", err)
		case !refused && result.Changed: // the other exit codes promise that nothing was changed
			return exit.Failedf(exit.APICode(err), "%w", err)
		}
		return err
	}
	return cmd
}

func (c *hostCommand) session() setup.Session {
	a := c.app
	progress := a.Streams.Out
	if a.Printer.Format == printer.JSON {
		progress = a.Streams.Err
	}
	return setup.Session{
		DryRun: c.dryRun, Confirm: c.confirm, Ask: c.asker(), Endpoints: a.Conn.Endpoints,
		Say: func(format string, args ...any) {
			fmt.Fprintln(progress, text.Printable(fmt.Sprintf(format, args...), false))
		},
		Configured: func() (setup.Keepers, error) { return a.Conn.Connect() },
		Connect: func(keepers []string, identity *trust.Holder) (setup.Keepers, error) {
			return a.Conn.DialOther(keepers, identity)
		},
	}
}

func (c *hostCommand) confirm(ctx context.Context, question string) error {
	if c.yes {
		return nil
	}
	if !c.app.Streams.InTTY {
		return exit.Usagef("nothing was changed: there is no terminal to ask on, so add --yes")
	}
	fmt.Fprint(c.app.Streams.Err, question, " [y/N] ")
	reply, err := input.Line(ctx, c.app)
	if err != nil {
		return fmt.Errorf("nothing was changed: read the answer: %w", err)
	}
	if yes, err := literal.Bool(reply); err != nil || !yes {
		return errors.New("nothing was changed: the plan was not confirmed")
	}
	return nil
}

func hostResultText(t *text.Writer, r setup.Result) {
	if r.Changed && len(r.Plan) > 0 {
		t.Line("Done.")
	}
	for _, f := range r.Findings {
		t.Marked(text.Bad, "The fleet is not healthy: %s: %s. %s", f.Subject, f.Text, f.Remedy)
	}
	for _, line := range r.Next {
		t.Line("%s", line)
	}
	if r.Join != "" {
		t.Line("Run this as root on each new host, before %s. The token is a secret.", text.Minute(r.Expires))
		t.Raw("\n  " + r.Join + "\n")
	}
}

// asker returns setup.Session.Ask.
func (c *hostCommand) asker() func(context.Context, string) (bool, error) {
	if c.yes || !c.app.Streams.InTTY {
		return nil
	}
	return func(ctx context.Context, question string) (bool, error) {
		fmt.Fprint(c.app.Streams.Err, question, " [y/N] ")
		reply, err := input.Line(ctx, c.app)
		yes, _ := literal.Bool(reply) // anything else is no
		return yes, err
	}
}
