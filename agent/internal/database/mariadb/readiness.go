package mariadb

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/series"
)

// Readiness reads the named variables, and what else Readiness has. The names must be constants.
func (s *Server) Readiness(ctx context.Context, variables []string) (core.Readiness, error) {
	return ask(ctx, s, s.Readying, func(ctx context.Context, c *session) (r core.Readiness, _ error) {
		names := slices.Concat(variables, core.DirectoryVariables, []string{"version", "gtid_domain_id", "binlog_storage_engine"})
		v, err := c.Settings(ctx, "read variables", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
		if err != nil {
			return r, err
		}
		if r.Version, err = core.ParseVersion(v["version"]); err != nil {
			return r, err
		}
		if engine := v["binlog_storage_engine"]; series.LogsInInnoDB(engine) {
			r.Hazards = append(r.Hazards, core.Hazard{Name: "binlog_storage_engine", Value: engine,
				Effect: "the agent cannot read the binary log", Remedy: "Remove binlog_storage_engine from my.cnf, restart the server, and rebuild it."})
		}
		status, err := c.Settings(ctx, "read status", "SHOW GLOBAL STATUS WHERE Variable_name IN ('Threads_connected','Slave_skipped_errors')")
		r.Variables, r.Domain, r.Directories = v, uint32(v.Uint("gtid_domain_id")), core.DirectoriesOf(v)
		r.Connections, r.Skipped = status.Uint("Threads_connected"), status.Uint("Slave_skipped_errors")
		return r, err
	})
}

// gtidOfEvent finds the GTID in the description of a Gtid event.
var gtidOfEvent = regexp.MustCompile(`GTID (\d+-\d+-\d+)`)

// LogsAfter returns the position at which the oldest binary log begins. A server that is behind that position cannot
// follow this one. The statement hangs behind stalled commits, so ask only a replica.
func (s *Server) LogsAfter(ctx context.Context) (core.GTIDPos, error) {
	return ask(ctx, s, s.OldestLog, func(ctx context.Context, c *session) (core.GTIDPos, error) {
		head, err := c.Query(ctx, "read the oldest binary log", "SHOW BINLOG EVENTS LIMIT 3") // the list follows the format and the key
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(head, func(r core.Record) bool { return r["Event_type"] == "Gtid_list" })
		if i < 0 || head[i]["Info"] == "[]" {
			return c.unlogged(ctx)
		}
		before, err := core.ParseGTIDState(strings.Trim(head[i]["Info"], "[]"))
		if err != nil {
			return nil, fmt.Errorf("the head of %s: %w", head[i]["Log_name"], err)
		}
		return core.PosOf(before.Set())
	})
}

// unlogged returns what a replica had applied when its history began, as after RESET MASTER or a restored dump.
func (c *session) unlogged(ctx context.Context) (core.GTIDPos, error) {
	applied, err := c.Value(ctx, "read gtid_slave_pos", "SELECT @@global.gtid_slave_pos") // first: an applier logs, and then advances this
	if err != nil {
		return nil, err
	}
	logged, err := c.Value(ctx, "read gtid_binlog_pos", "SELECT @@global.gtid_binlog_pos")
	if err != nil {
		return nil, err
	}
	if logged == "" {
		return core.ParseGTIDPos(applied)
	}
	head, err := c.Query(ctx, "read the oldest binary log", "SHOW BINLOG EVENTS LIMIT 5")
	for _, event := range head {
		if m := gtidOfEvent.FindStringSubmatch(event["Info"]); m != nil && event["Event_type"] == "Gtid" {
			first, err := core.ParseGTID(m[1])
			if first.Seq--; err != nil || first.Seq == 0 {
				return nil, err
			}
			return core.GTIDPos{first.Domain: first}, nil
		}
	}
	return nil, err
}
