package main

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
)

// prepareStopCommand is for the database server's service manager.
func (o *options) prepareStopCommand() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "prepare-stop",
		Short: "Make a MySQL server read-only before its service stops it",
		Long: `The service manager runs prepare-stop before it stops a MySQL server. A MySQL server that
shuts down answers OK to commits that still wait for a replica. So prepare-stop makes the
server read-only, and kills it if commits still wait after --wait. The agent leaves the
server read-only for 20 seconds more. A MariaDB server needs none of this, and is left alone.

prepare-stop logs in with the agent's settings, and works while the agent is down. If the
agent gets --data, --mysql, --socket, --user or --password-ref on its command line, pass the
same flags here.`,
		Example: `  # /etc/systemd/system/mysql.service.d/zero.conf
  [Service]
  ExecStop=-+/usr/bin/zeroagent prepare-stop`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.data == "" || o.mysql == "" || o.socket == "" || o.password == "" {
				return errors.New("--data, --mysql, --socket and --password-ref are needed, as the agent has them")
			}
			log := commandLog(cmd, "stop", cmd.ErrOrStderr())
			db, err := mysql.New(mysql.Config{Address: o.mysql, Socket: o.socket, User: o.user, Password: o.agentPassword, Logger: log})
			if err != nil {
				return err
			}
			defer func() {
				if err := db.Close(); err != nil { // of connections that the server had closed
					log.Debug("close the connections to the server", "error", err)
				}
			}()
			return agent.PrepareStop(cmd.Context(), db, o.data, wait, log)
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 5*time.Second, "longest wait for running writes and commits, at most 1m; then the server is killed")
	return cmd
}
