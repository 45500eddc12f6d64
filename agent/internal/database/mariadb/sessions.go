package mariadb

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// victims picks the sessions that could still write, or whose locks would stand
// in the way of replication. own is the agent's user, whose sessions are spared.
func victims(clients []core.Client, own string, w *writers) (list []core.Killed) {
	for _, p := range clients {
		if p.User == own || p.Internal() || p.WaitsForAck() || p.Command == "Killed" {
			continue
		}
		why := ""
		switch {
		case w.canWrite(p.User):
			why = core.WhyWriter
		case p.Modified > 0 || p.Locked > 0:
			why = core.WhyOpenTransaction
		default:
			continue
		}
		list = append(list, core.Killed{ID: p.ID, User: p.User, Host: p.Host, Why: why})
	}
	return list
}

func hasWriter(list []core.Killed) bool {
	return slices.ContainsFunc(list, func(k core.Killed) bool { return k.Why == core.WhyWriter })
}

// enabledEvents names the events that the scheduler would run.
func (c *session) enabledEvents(ctx context.Context) ([]string, error) {
	list, err := c.Query(ctx, "list events", "SELECT db, name FROM mysql.event WHERE status='ENABLED' ORDER BY db, name")
	if err != nil {
		return nil, err
	}
	names := make([]string, len(list))
	for i, r := range list {
		names[i] = r["db"] + "." + r["name"]
	}
	return names, nil
}
