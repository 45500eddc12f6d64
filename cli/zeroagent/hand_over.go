package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
)

// findData gives the commands of a server's stop the directory of setup if the settings file names none that exists, because the
// running agent has not read that mistake. A directory on the command line may be a second agent's, and stays.
func (o *options) findData(cmd *cobra.Command, ofSetup string) {
	switch {
	case o.data == "":
		o.data = ofSetup
	case !cmd.Flags().Changed("data") && missing(o.data) && !missing(ofSetup):
		cmd.PrintErrf("zeroagent: warning: the setting data names %s, which does not exist, so %s uses %s. Correct it before the agent restarts\n", o.data, cmd.Name(), ofSetup)
		o.data = ofSetup
	}
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// handOverCommand is for the database server's service manager.
func (o *options) handOverCommand() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "hand-over",
		Short: "Move the database server's role elsewhere before its service stops it",
		Long: `The service manager runs hand-over before it stops the database server. In a group with
auto_failover, the keepers switch over from a primary, and take a replica out of the
semi-sync set unless it is the last one. hand-over prints what they did, or why they did
nothing. It fails if the agent does not answer or --wait is over.

While another server of the group is being restarted, hand-over first waits for its return,
unless this host powers off. The last 6 seconds of --wait are kept for moving the role.

hand-over reaches the agent through the data directory in the agent's settings file. If the
agent gets --data on its command line, pass the same flag here. A server that keeps running
rejoins the semi-sync set after 20 seconds.`,
		Example: `  # /usr/lib/systemd/system/mariadb.service.d/50-zero-hand-over.conf
  [Service]
  ExecStop=-+/usr/bin/zeroagent hand-over`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if missing(o.data) { // the package's drop-in also applies on hosts without an agent
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "nothing to hand over: no agent has run with --data %q\n", o.data)
				return err
			}
			outcome, err := agent.HandOver(cmd.Context(), o.data, wait)
			if err == nil {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), "the server may stop:", outcome)
			}
			return err
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 30*time.Second, "longest wait; keep it below the service's TimeoutStopSec")
	return cmd
}
