package mariadb

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// events names the enabled events, and the events that replication disabled.
func (c *session) events(ctx context.Context) (enabled, asleep []string, err error) {
	list, err := c.Query(ctx, "list events", "SELECT db, name, status FROM mysql.event WHERE status <> 'DISABLED' ORDER BY db, name")
	for _, r := range list {
		into := &asleep
		if r["status"] == "ENABLED" {
			into = &enabled
		}
		if len(*into) < api.MaxEvents {
			*into = append(*into, r["db"]+"."+r["name"])
		}
	}
	return enabled, asleep, err
}

// noEvents returns the reason why WakeEvents cannot work on this server, or "".
func (s *Server) noEvents(ctx context.Context, c *session) (string, error) {
	if !s.Cfg.ManageEvents {
		return "its agent does not manage events (--manage-events)", nil
	}
	granted, err := c.Value(ctx, "read privileges", `SELECT COUNT(*) FROM information_schema.USER_PRIVILEGES
WHERE PRIVILEGE_TYPE='EVENT' AND REPLACE(GRANTEE,'''','')=CURRENT_USER()`)
	if err != nil || granted != "0" {
		return "", err
	}
	return "its agent's account lacks a privilege (GRANT EVENT, SET USER): run again what zeroagent init --print-sql --manage-events prints", nil
}
