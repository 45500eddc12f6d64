package mariadb

import "context"

// eventsQuery is for core.Session.ReadEvents.
const eventsQuery = `SELECT db, name, status, UNIX_TIMESTAMP(modified) AS altered, originator = @@global.server_id AS own
FROM mysql.event WHERE status <> 'DISABLED' ORDER BY db, name`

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
