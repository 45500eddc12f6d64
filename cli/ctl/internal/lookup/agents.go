package lookup

import (
	"context"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/naming"
)

// Agents lists all agents.
func Agents(ctx context.Context, a *app.App) ([]api.Agent, error) {
	return connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Agent, string, error) {
		var list api.AgentListAnswer
		err := a.Conn.Read(ctx, api.AgentList, api.AgentListRequest{Page: page}, &list)
		return list.Agents, list.Next, err
	})
}

// AgentAddresses lists the servers for shell completion, by name where they have one.
func AgentAddresses(ctx context.Context, a *app.App) ([]string, error) {
	agents, err := Agents(ctx, a)
	out := make([]string, len(agents))
	names := naming.New(agents, nil)
	for i, g := range agents {
		out[i] = names.Of(g.Address) + "\t" + g.Role
	}
	return out, err
}

// AgentsByAddress finds the agent of a datasource.
func AgentsByAddress(agents []api.Agent) map[string]api.Agent {
	out := make(map[string]api.Agent, len(agents))
	for _, g := range agents {
		out[g.Address] = g
	}
	return out
}
