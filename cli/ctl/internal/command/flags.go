package command

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

// ConsistencyFlag adds --consistency and --max-age to a command that reads.
func ConsistencyFlag(a *app.App, cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&a.Conn.Consistency, "consistency", "linearizable", "linearizable, leader or stale; any keeper answers a stale read, even without a leader")
	cmd.Flags().DurationVar(&a.Conn.MaxAge, "max-age", 0, "with --consistency stale: the keeper must have heard from a leader within this time; 0: no limit")
	inner := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.Conn.MaxAge != 0 && (a.Conn.Consistency != "stale" || a.Conn.MaxAge < time.Millisecond) {
			return exit.Usagef("--max-age %s: want a millisecond or more, and --consistency stale", a.Conn.MaxAge)
		}
		switch a.Conn.Consistency {
		case "linearizable", "leader", "stale":
			return inner(cmd, args)
		}
		return exit.Usagef("--consistency %q: want linearizable, leader or stale", a.Conn.Consistency)
	}
	// A fixed list cannot fail to register: the flag was added above.
	_ = cmd.RegisterFlagCompletionFunc("consistency", cobra.FixedCompletions([]string{"linearizable", "leader", "stale"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// Require marks flags that must be given.
func Require(cmd *cobra.Command, flags ...string) {
	for _, f := range flags {
		// Marking fails only for an unknown flag.
		_ = cmd.MarkFlagRequired(f)
	}
}

// TLSFlags adds the flags for the TLS of zeroctl's own logins to database servers.
func TLSFlags(flags *pflag.FlagSet, t *api.ReplicationTLS) {
	flags.BoolVar(&t.Enabled, "tls", false, "log in over TLS only; the other TLS flags imply it (default: TLS if a server offers it)")
	flags.StringVar(&t.CA, "tls-ca", "", "CAs that must sign the servers' certificates (PEM)")
	flags.BoolVar(&t.Verify, "tls-verify", false, "verify that each server's certificate names its host")
	flags.StringVar(&t.Cert, "tls-cert", "", "client certificate to log in with (PEM)")
	flags.StringVar(&t.Key, "tls-key", "", "key of --tls-cert (PEM)")
}
