package dbserver

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

const listEnabledEvents = "SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer, SQL_MODE AS mode, CHARACTER_SET_CLIENT AS cs, " +
	"COLLATION_CONNECTION AS co FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' ORDER BY 1, 2"

// EnabledEvents names the scheduled events that run while event_scheduler is on.
func (a Admin) EnabledEvents(ctx context.Context) (names []string, _ error) {
	results, err := a.query(ctx, listEnabledEvents)
	if err != nil {
		return nil, err
	}
	for _, event := range results[0] {
		names = append(names, event["db"]+"."+event["name"])
	}
	return names, nil
}

// DisableEvents disables the enabled events, and names them. It writes no binary log, because a replica that lacks an event
// would stop. A replica's events get the status that replication gives them, so its promotion enables those that ran before.
func (a Admin) DisableEvents(ctx context.Context, f Facts) (names []string, _ error) {
	results, err := a.query(ctx, listEnabledEvents)
	if err != nil || len(results[0]) == 0 {
		return nil, err
	}
	if f.On("event_scheduler") { // events would run while super_read_only is lifted
		if err := a.Exec(ctx, "SET GLOBAL event_scheduler = OFF"); err != nil {
			return nil, err
		}
	}
	for _, event := range results[0] {
		name := event["db"] + "." + event["name"]
		if err := a.disableEvent(ctx, f, event); err != nil {
			return names, fmt.Errorf("disable the event %s: %w", name, err)
		}
		names = append(names, name)
	}
	return names, nil
}

// disableEvent restates what ALTER EVENT otherwise takes from the session.
func (a Admin) disableEvent(ctx context.Context, f Facts, event row) error {
	at := strings.LastIndexByte(event["definer"], '@')
	definer := sqlquote.Name(event["definer"][:max(at, 0)])
	if host := event["definer"][at+1:]; host != "" { // a role has none
		definer += "@" + sqlquote.Name(host)
	}
	alter := fmt.Sprintf("ALTER DEFINER = %s EVENT %s.%s %s", definer, sqlquote.Name(event["db"]), sqlquote.Name(event["name"]), f.disabledStatus())
	encoded, err := a.query(ctx, fmt.Sprintf("SELECT CAST(CONVERT(_utf8mb4 X'%x' USING %s) AS BINARY) AS text", alter, event["cs"]))
	if err != nil {
		return err
	}
	session := fmt.Sprintf("SET sql_mode = '%s', character_set_client = '%s', collation_connection = '%s'", event["mode"], event["cs"], event["co"])
	return a.Exec(ctx, session, mysql.Unlogged(f.Flavor(), encoded[0][0]["text"]))
}

func (f Facts) disabledStatus() string {
	switch {
	case len(f.Sources) == 0:
		return "DISABLE"
	case f.Flavor() == mysql.MySQL && f.release()[0] > 8:
		return "DISABLE ON REPLICA"
	}
	return "DISABLE ON SLAVE"
}
