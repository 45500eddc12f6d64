package mariadb

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// zoneQuery asks for the clock of new sessions at two moments, which are midnight in UTC.
const zoneQuery = `SET STATEMENT time_zone=@@global.time_zone FOR
SELECT CONCAT('UTC ', TIMEDIFF(FROM_UNIXTIME(1704067200), '2024-01-01 00:00:00'), ', in July ', TIMEDIFF(FROM_UNIXTIME(1719792000), '2024-07-01 00:00:00')) AS zone,
CONVERT_TZ('2024-01-01 00:00:00','UTC','UTC') IS NOT NULL AS zones`

// ClientView reads the settings, filters and events that clients depend on.
func (s *Server) ClientView(ctx context.Context) (api.ClientView, error) {
	view, err := ask(ctx, s, s.Viewing, func(ctx context.Context, c *session) (api.ClientView, error) {
		view, err := c.clientView(ctx)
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
	maps.Copy(view.Filters, s.binlogFilters(ctx))
	return view, nil
}

func (c *session) clientView(ctx context.Context) (api.ClientView, error) {
	view := api.ClientView{Settings: map[string]string{}}
	all, err := c.Settings(ctx, "read what clients depend on", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(fit.Variables(), "','")+"')")
	if err != nil {
		return view, err
	}
	for _, name := range fit.Variables() {
		if value, known := all[name]; known {
			view.Settings[name] = value
		}
	}
	if view.Filters, err = c.replicationFilters(ctx); err != nil {
		return view, err
	}
	zone, err := c.One(ctx, "read the time zone", zoneQuery)
	if err != nil {
		return view, err
	}
	view.Settings[fit.TimeZone], view.Settings[fit.ZoneTables] = zone["zone"], fit.Missing
	if zone.On("zones") {
		view.Settings[fit.ZoneTables] = fit.Loaded
	}
	if view.XA, err = c.listPreparedXA(ctx); err != nil {
		return view, err
	}
	err = c.ReadEvents(ctx, eventsQuery, &view)
	return view, err
}

// maxListedXA bounds the prepared XA transactions in a heartbeat.
const maxListedXA = 1000

func (c *session) listPreparedXA(ctx context.Context) (*api.PreparedXA, error) {
	rows, err := c.Query(ctx, "xa recover", statements.PreparedXA)
	if err != nil || len(rows) > maxListedXA {
		return nil, err
	}
	xa := new(api.PreparedXA)
	for _, r := range rows {
		xa.All = append(xa.All, crc32.ChecksumIEEE([]byte(r["data"])))
	}
	return xa, nil
}

// binlogFilters returns the binary log's filters as last seen.
func (s *Server) binlogFilters(ctx context.Context) map[string]string {
	return s.LastBinlogFilters(ctx, &s.filters, func(ctx context.Context, c *core.Session) (map[string]string, error) {
		return s.wrap(c).binlogFilters(ctx)
	})
}

func (c *session) binlogFilters(ctx context.Context) (map[string]string, error) {
	return c.BinlogFilters(ctx, "SHOW MASTER STATUS")
}
