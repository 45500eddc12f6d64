package mysql8

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// zoneQuery asks for the clock of new sessions at two moments, which are midnight in UTC.
const zoneQuery = `SELECT CONCAT('UTC ', TIMEDIFF(CONVERT_TZ('2024-01-01 00:00:00', '+00:00', @@global.time_zone), '2024-01-01 00:00:00'),
', in July ', TIMEDIFF(CONVERT_TZ('2024-07-01 00:00:00', '+00:00', @@global.time_zone), '2024-07-01 00:00:00')) AS zone,
CONVERT_TZ('2024-01-01 00:00:00','UTC','UTC') IS NOT NULL AS zones`

const pluginsQuery = `SELECT GROUP_CONCAT(PLUGIN_NAME ORDER BY PLUGIN_NAME) FROM information_schema.PLUGINS
WHERE PLUGIN_LIBRARY IS NOT NULL AND PLUGIN_STATUS = 'ACTIVE'`

// ClientView reads the settings, filters and events that clients depend on.
func (s *Server) ClientView(ctx context.Context) (api.ClientView, error) {
	view, err := core.Ask(ctx, s.Server, s.Viewing, func(ctx context.Context, c *core.Session) (api.ClientView, error) {
		view, err := clientView(ctx, c)
		if err == nil {
			view.NoEvents, err = s.noEvents(ctx, c)
		}
		return view, err
	})
	if err == nil {
		err = s.MarkScheduler(ctx, &view)
	}
	if err != nil {
		return view, fmt.Errorf("what clients depend on at %s: %w", s.Cfg.Address, err)
	}
	maps.Copy(view.Filters, s.LastBinlogFilters(ctx, &s.filters, binlogFilters))
	return view, nil
}

// ClientView reads what clients depend on, with the filters of the binary log.
func (Dialect) ClientView(ctx context.Context, c *core.Session) (*api.ClientView, error) {
	view, err := clientView(ctx, c)
	if err != nil {
		return nil, err
	}
	filters, err := binlogFilters(ctx, c)
	maps.Copy(view.Filters, filters)
	return &view, err
}

func clientView(ctx context.Context, c *core.Session) (view api.ClientView, err error) {
	if view.Settings, err = globalVariables(ctx, c, fit.MySQLVariables()); err != nil {
		return view, err
	}
	if view.Filters, err = replicationFilters(ctx, c); err != nil {
		return view, err
	}
	zone, err := c.One(ctx, "read the time zone", zoneQuery)
	if err != nil {
		return view, err
	}
	view.Settings[fit.TimeZone], view.Settings[fit.ZoneTables] = strings.ReplaceAll(zone["zone"], ".000000", ""), fit.Missing
	if zone.On("zones") {
		view.Settings[fit.ZoneTables] = fit.Loaded
	}
	if view.Settings[fit.Plugins], err = c.Value(ctx, "list plugins", pluginsQuery); err != nil {
		return view, err
	}
	err = c.ReadEvents(ctx, eventsQuery, &view)
	return view, err
}

// globalVariables reads those of the named variables that the server has. The names must be constants.
func globalVariables(ctx context.Context, c *core.Session, names []string) (core.Record, error) {
	return c.Settings(ctx, "read variables", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
}

// eventsQuery is for core.Session.ReadEvents. An account without EVENT sees none.
const eventsQuery = `SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, STATUS AS status, UNIX_TIMESTAMP(LAST_ALTERED) AS altered,
ORIGINATOR = @@global.server_id AS own FROM information_schema.EVENTS WHERE STATUS <> 'DISABLED' ORDER BY 1, 2`

// noEvents returns the reason why WakeEvents cannot work on this server, or "".
func (s *Server) noEvents(ctx context.Context, c *core.Session) (string, error) {
	if !s.Cfg.ManageEvents {
		return "its agent does not manage events (--manage-events)", nil
	}
	v, _ := s.Greeted()
	lacks, err := lacking(ctx, c, append([]string{"EVENT"}, eventGrants(v)...))
	if err != nil || len(lacks) == 0 {
		return "", err
	}
	return "its agent's account lacks " + strings.Join(lacks, ", ") + ": run again what zeroagent init --flavor mysql --print-sql --manage-events prints", nil
}
