package main

import (
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
)

// movedCommand is a step of zeroctl setup --address.
func (o *options) movedCommand() *cobra.Command {
	return &cobra.Command{
		Use: "moved FORMER...", Short: "Keep a stopped agent's state after a change of --mysql", Hidden: true, Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, former []string) error { return agent.Moved(o.data, o.mysql, former) },
	}
}
