package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/journal"
)

// guardName is the command that an agent starts its guard with.
const guardName = "guard"

// guardCommand is the hidden command that runs an agent's guard process, with the agent's settings.
func (o *options) guardCommand() *cobra.Command {
	return &cobra.Command{
		Use: guardName, Short: "Make the server read-only when the agent that started this process is gone", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			out := guard.NewLog(journal.Adapt("zeroagent", cmd.ErrOrStderr()))
			defer func() { err = errors.Join(err, out.Close()) }()
			log := commandLog(cmd, guardName, out)
			guard.Survive(log)
			cfg := o.database()
			cfg.Logger = log
			db, err := mysql.New(cfg)
			if err != nil {
				return err
			}
			defer db.Close() // it fails only if the server has ended, as at each shutdown of the host
			return guard.Watch(cmd.Context(), db, log)
		},
	}
}
