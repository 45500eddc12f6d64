package mysql8

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// filtersQuery lists the global filters, which a primary has too, and those of each channel.
const filtersQuery = `SELECT '' AS channel, FILTER_NAME AS name, FILTER_RULE AS rule FROM performance_schema.replication_applier_global_filters
UNION ALL SELECT CHANNEL_NAME, FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_filters`

// Filters returns the server's replication and binary log filters by name. It uses no cached answer.
func (s *Server) Filters(ctx context.Context) (map[string]string, error) {
	filters, err := core.Ask(ctx, s.Server, s.Filtering, func(ctx context.Context, c *core.Session) (map[string]string, error) {
		filters, err := replicationFilters(ctx, c)
		if err != nil {
			return nil, err
		}
		logged, err := binlogFilters(ctx, c)
		maps.Copy(filters, logged)
		return filters, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the filters of %s: %w", s.Cfg.Address, err)
	}
	return filters, nil
}

// replicationFilters returns the filters that are set. A filtered replica acknowledges a transaction and records its GTID, so
// no comparison of sets shows the missing rows (L4).
func replicationFilters(ctx context.Context, c *core.Session) (map[string]string, error) {
	list, err := c.Query(ctx, "read the replication filters", filtersQuery)
	if err != nil {
		return nil, err
	}
	filters := map[string]string{}
	add := func(channel, name, rule string) {
		if rule != "" {
			filters[strings.TrimPrefix(channel+"."+strings.ToLower(name), ".")] = rule
		}
	}
	for _, r := range list {
		add(r["channel"], r["name"], r["rule"])
	}
	channels, err := c.Query(ctx, "show replica status", "SHOW REPLICA STATUS")
	for _, r := range channels {
		add(r["Channel_Name"], "replicate_ignore_server_ids", r["Replicate_Ignore_Server_Ids"])
	}
	return filters, err
}

func binlogFilters(ctx context.Context, c *core.Session) (map[string]string, error) {
	v, err := c.Version(ctx)
	if err != nil {
		return nil, err
	}
	return c.BinlogFilters(ctx, showLogStatus(v))
}
