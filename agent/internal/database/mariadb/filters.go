package mariadb

import (
	"context"
	"fmt"
	"maps"
	"strings"
)

// replicationFilters are the server's variables that leave something out of replication.
var replicationFilters = []string{
	"replicate_do_db", "replicate_ignore_db", "replicate_do_table", "replicate_ignore_table",
	"replicate_wild_do_table", "replicate_wild_ignore_table", "replicate_rewrite_db",
}

// sourceFilters are the columns of SHOW ALL SLAVES STATUS that leave something out of one source's transactions.
// No variable shows the last three, or the filters of a named connection.
var sourceFilters = []string{
	"Replicate_Do_DB", "Replicate_Ignore_DB", "Replicate_Do_Table", "Replicate_Ignore_Table",
	"Replicate_Wild_Do_Table", "Replicate_Wild_Ignore_Table", "Replicate_Rewrite_DB",
	"Replicate_Ignore_Server_Ids", "Replicate_Do_Domain_Ids", "Replicate_Ignore_Domain_Ids",
}

// skipMarked is a filter unless it has the value REPLICATE.
const skipMarked = "replicate_events_marked_for_skip"

// Filters returns the server's replication and binary log filters by name. It uses no cached answer.
func (s *Server) Filters(ctx context.Context) (map[string]string, error) {
	filters, err := ask(ctx, s, s.Filtering, func(ctx context.Context, c *session) (map[string]string, error) {
		filters, err := c.replicationFilters(ctx)
		if err != nil {
			return nil, err
		}
		logged, err := c.binlogFilters(ctx)
		maps.Copy(filters, logged)
		return filters, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the filters of %s: %w", s.Cfg.Address, err)
	}
	return filters, nil
}

// replicationFilters returns the filters that are set in variables, and those of each source.
func (c *session) replicationFilters(ctx context.Context) (map[string]string, error) {
	names := strings.Join(replicationFilters, "','") + "','" + skipMarked
	variables, err := c.Settings(ctx, "read the replication filters", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+names+"')")
	if err != nil {
		return nil, err
	}
	filters := map[string]string{}
	for name, value := range variables {
		if value != "" && (name != skipMarked || value != "REPLICATE") {
			filters[name] = value
		}
	}
	sources, err := c.Query(ctx, "show slaves status", "SHOW ALL SLAVES STATUS")
	for _, source := range sources {
		for _, column := range sourceFilters {
			name := strings.ToLower(column)
			if connection := source["Connection_name"]; connection != "" {
				name = connection + "." + name
			}
			if source[column] != "" {
				filters[name] = source[column]
			}
		}
	}
	return filters, err
}
