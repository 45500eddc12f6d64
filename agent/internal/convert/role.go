package convert

import "github.com/zerokeeper/zero/agent/mysql"

// Role derives a server's role from its state.
func Role(s mysql.State) string {
	switch {
	case !s.Reachable:
		return ""
	case s.Replication != nil:
		return "replica"
	case !s.Leads():
		return "none"
	}
	return "primary"
}
