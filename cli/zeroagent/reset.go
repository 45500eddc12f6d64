package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/cli/internal/reset"
)

func (o *options) resetCommand() *cobra.Command {
	const long = `Without FILE, the agent forgets its server's role and its fencing tokens. It keeps its identity,
and what it knows about the server's data. The keepers refuse a lossless failover until this
replica has caught up. With FILE, reset sets only that file aside, as when it is damaged.`
	return reset.Command(&o.data, "Make a stopped agent forget its role, or set a damaged file aside", long, func(named []string) ([]string, error) {
		if len(named) > 0 {
			return named, nil
		}
		all, err := reset.All(o.data)
		return slices.DeleteFunc(agent.Files(o.data).ClearedByReset(), func(name string) bool { return !slices.Contains(all, name) }), err
	})
}
