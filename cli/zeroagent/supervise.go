package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/supervise"
)

func volumeFlag(cmd *cobra.Command, volume *supervise.Volume) {
	cmd.Flags().StringVar((*string)(volume), "volume", "/var/lib/zero", "`directory` for the server's and the agent's files, which outlives the container")
}

func (o *options) superviseCommand() *cobra.Command {
	var (
		cfg     supervise.Config
		secrets string
	)
	cmd := &cobra.Command{
		Use:   "supervise [flags] -- mariadbd|mysqld [options]",
		Short: "Run the agent and its database server, as a container's first process",
		Long: `supervise initialises an empty volume, and keeps the agent and the server running. The
keepers then fill the server with a clone, unless it is the first of a new host group. On
SIGTERM, the server hands its role over before it stops.

It takes the agent's flags, variables and settings file, and needs only --keepers and --mysql.
The agent gets the settings of zeroctl setup, with --http :7301 and --listen :7302.`,
		Example: `  zeroagent supervise --keepers k1:7001,k2:7001,k3:7001 --mysql db1:3306 -- mariadbd --innodb-buffer-pool-size=4G`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || cmd.ArgsLenAtDash() != 0 {
				return errors.New("the server's command goes after --, as in: zeroagent supervise --keepers k1:7001 --mysql db1:3306 -- mariadbd")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			cfg.Address, cfg.Log = o.mysql, commandLog(cmd, "supervise", cmd.ErrOrStderr())
			if cfg.Server, err = supervise.FindProgram(ctx, args); err != nil {
				return err
			}
			if cfg.Secrets, err = supervise.ReadSecrets(secrets); err != nil {
				return err
			}
			if err := o.describeAgent(cmd, &cfg); err != nil {
				return fmt.Errorf("%w: %w", daemon.ErrNoRestart, err)
			}
			cfg.Database, err = mysql.New(mysql.Config{Address: o.mysql, Socket: o.socket, User: o.user, Password: o.agentPassword, Logger: cfg.Log})
			if err != nil {
				return err
			}
			defer cfg.Database.Close() // it fails because the server has ended
			return supervise.Run(ctx, cfg)
		},
	}
	volumeFlag(cmd, &cfg.Volume)
	cmd.Flags().Int64Var(&cfg.Memory, "memory", 0, "`bytes` of memory by which the buffer pool is sized, unless an option file or the host group sets it")
	cmd.Flags().StringVar(&cfg.Scripts, "scripts", "/docker-entrypoint-initdb.d", "`directory` of SQL scripts for the first server of a new group; see zeroctl containers seed")
	cmd.Flags().StringVar(&secrets, "secrets", "/etc/zero", "`directory` with the files of zeroctl containers secrets")
	return cmd
}

// describeAgent completes and checks the agent's settings, and says how to start and to reach it.
func (o *options) describeAgent(cmd *cobra.Command, cfg *supervise.Config) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	fixed, all := cfg.AgentSettings(self)
	if settings.Given(cmd.Flags().Lookup("listen")) {
		all["listen"] = o.listen
	}
	host, _, _ := net.SplitHostPort(o.mysql) // validate refuses malformed addresses
	_, port, _ := net.SplitHostPort(all["listen"])
	all["advertise"] = net.JoinHostPort(host, port)
	maps.Copy(all, fixed)
	cfg.Agent = append([]string{self}, agentArgs(os.Args[1:], cmd.Name(), cmd.LocalNonPersistentFlags())...)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		flag := cmd.Flags().Lookup(name)
		if !settings.Given(flag) {
			if err := flag.Value.Set(all[name]); err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
			cfg.Agent = append(cfg.Agent, "--"+name+"="+all[name])
		} else if want, isFixed := fixed[name]; isFixed && flag.Value.String() != want {
			return fmt.Errorf("supervise sets --%s to %q: leave that setting out", name, want)
		}
	}
	address, err := agentAt(flagOf(cmd, "http"))
	if err != nil {
		return fmt.Errorf("supervise cannot watch the agent: %w", err)
	}
	cfg.Enrolled = func() bool {
		_, noJoinFile := os.Stat(flagOf(cmd, "join-file"))
		_, noIdentity := os.Stat(filepath.Join(link.TrustDir(o.data), "identity.pem"))
		return noIdentity == nil || noJoinFile != nil || flagOf(cmd, "trust-cert") != ""
	}
	cfg.Alive = func(ctx context.Context) error { return probe(ctx, "http://"+address+"/livez") }
	cfg.MayStart = func(ctx context.Context) error {
		err := probe(ctx, "http://"+address+startPath)
		if errors.Is(err, errUnavailable) {
			return fmt.Errorf("%w: %w", supervise.ErrNotYet, err)
		}
		return err
	}
	return o.validate()
}

// agentArgs removes a subcommand, its own flags, which all take a value, and what follows "--".
func agentArgs(args []string, command string, own *pflag.FlagSet) (kept []string) {
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		name, _, hasValue := strings.Cut(args[i], "=")
		name, isFlag := strings.CutPrefix(name, "--")
		switch {
		case command != "" && args[i] == command:
			command = ""
		case !isFlag || own.Lookup(name) == nil:
			kept = append(kept, args[i])
		case !hasValue:
			i++
		}
	}
	return kept
}

// serverCommand is a container's counterpart of systemctl start and stop.
func serverCommand() *cobra.Command {
	var volume supervise.Volume
	cmd := &cobra.Command{
		Use:   "server start|stop",
		Short: "Start or stop the database server under zeroagent supervise",
		Long: `A stop hands the server's role over, and returns when the server has ended. The container
keeps running, and the server stays down until a start, or until the container restarts.
A start initialises an empty data directory.`,
		ValidArgs: []string{string(supervise.Start), string(supervise.Stop)},
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return supervise.Ask(ctx, volume, supervise.Action(args[0]))
		},
	}
	volumeFlag(cmd, &volume)
	return cmd
}
