package describe

import (
	"fmt"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// The roles that agents report.
const (
	rolePrimary = "primary"
	roleReplica = "replica"
)

// Access says whether a server takes writes. It is empty until an agent has reported a role.
func Access(role string, readOnly bool) string {
	switch {
	case role == "":
		return ""
	case readOnly:
		return "read-only"
	}
	return "read-write"
}

// Load formats the load of the last heartbeat, if any.
func Load(ageMS int64, s api.SystemInfo) string {
	if ageMS < 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", s.LoadAvg.Avg1Min)
}

// ServerStatus shows the database state that an agent last reported, or "unknown" if the agent is not up.
func ServerStatus(g *api.Agent) text.Cell {
	switch {
	case g.Status != api.StatusUp:
		return text.Cell{Text: "unknown", Style: text.Plain}
	case g.MySQL.Unsupported:
		return text.Cell{Text: "unsupported", Style: text.Bad}
	case g.MySQL.Status == 1:
		return text.Cell{Text: fmt.Sprintf("live, %d threads", g.MySQL.Connected), Style: text.Plain}
	}
	return text.Cell{Text: "dead", Style: text.Bad}
}

// Role is a server's role. It says so if the agent's last report contradicts the keepers.
func Role(d api.GroupMember, primary bool) text.Cell {
	switch {
	case primary && d.Role == roleReplica:
		return text.Cell{Text: "primary, but reports replica", Style: text.Bad}
	case primary:
		return text.Cell{Text: rolePrimary, Style: text.Plain}
	case d.Role == rolePrimary:
		return text.Cell{Text: "former primary", Style: text.Bad}
	}
	return text.Cell{Text: d.Role, Style: text.Plain}
}

// Agent is an agent's status, marked if the agent is lost.
func Agent(status string) text.Cell {
	if status == api.StatusLost {
		return text.Cell{Text: status, Style: text.Bad}
	}
	return text.Cell{Text: status, Style: text.Plain}
}

// Replica is the state of a recorded replica, or why a replica stays outside the record.
func Replica(d api.GroupMember) text.Cell {
	switch {
	case d.Replica == "" && d.Apart != "":
		return text.Cell{Text: "no: " + view.Apart(d.Apart), Style: text.Plain}
	case d.Replica == "" || d.Replica == api.ReplicaMember:
		return text.Cell{Text: d.Replica, Style: text.Plain}
	}
	return text.Cell{Text: d.Replica, Style: text.Bad}
}
