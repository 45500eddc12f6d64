package mysql

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Readiness is what decides whether a server could take over, or follow a new primary.
type Readiness struct {
	Version     Version
	Variables   map[string]string // those that were asked for, if the server has them
	Domain      uint32            // of the server's own writes
	Connections uint64            // open now
	Skipped     uint64            // errors that replication has ignored since the start
	Directories []string          // that the server writes to: data, binary log, relay log, redo log and temporary files
}

var directoryVariables = []string{"datadir", "log_bin_basename", "relay_log_basename", "innodb_log_group_home_dir", "tmpdir"}

// Readiness reads the named variables, and what else Readiness has. The names must be constants.
func (s *Server) Readiness(ctx context.Context, variables []string) (Readiness, error) {
	return ask(ctx, s, s.readying, func(ctx context.Context, c *session) (r Readiness, _ error) {
		names := slices.Concat(variables, directoryVariables, []string{"version", "gtid_domain_id"})
		v, err := c.settings(ctx, "read variables", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
		if err != nil {
			return r, err
		}
		if r.Version, err = ParseVersion(v["version"]); err != nil {
			return r, err
		}
		status, err := c.settings(ctx, "read status", "SHOW GLOBAL STATUS WHERE Variable_name IN ('Threads_connected','Slave_skipped_errors')")
		r.Variables, r.Domain, r.Directories = v, uint32(v.uint("gtid_domain_id")), directoriesOf(v)
		r.Connections, r.Skipped = status.uint("Threads_connected"), status.uint("Slave_skipped_errors")
		return r, err
	})
}

func directoriesOf(v record) []string {
	dirs := append(filepath.SplitList(v["tmpdir"]), v["datadir"], v["innodb_log_group_home_dir"])
	for _, log := range []string{"log_bin_basename", "relay_log_basename"} {
		dirs = append(dirs, filepath.Dir(v[log]))
	}
	for i, dir := range dirs {
		if dirs[i] = filepath.Clean(dir); !filepath.IsAbs(dir) {
			dirs[i] = filepath.Join(v["datadir"], dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// gtidOfEvent finds the GTID in the description of a Gtid event.
var gtidOfEvent = regexp.MustCompile(`GTID (\d+-\d+-\d+)`)

// LogsAfter returns the position at which the oldest binary log begins. A server that is behind that position cannot
// follow this one. The statement hangs behind stalled commits, so ask only a replica.
func (s *Server) LogsAfter(ctx context.Context) (GTIDPos, error) {
	return ask(ctx, s, s.logsAfter, func(ctx context.Context, c *session) (GTIDPos, error) {
		head, err := c.query(ctx, "read the oldest binary log", "SHOW BINLOG EVENTS LIMIT 3") // the list follows the format and the key
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(head, func(r record) bool { return r["Event_type"] == "Gtid_list" })
		if i < 0 || head[i]["Info"] == "[]" {
			return c.unlogged(ctx)
		}
		before, err := ParseGTIDState(strings.Trim(head[i]["Info"], "[]"))
		if err != nil {
			return nil, fmt.Errorf("the head of %s: %w", head[i]["Log_name"], err)
		}
		return PosOf(before.Set())
	})
}

// unlogged returns what a replica had applied when its history began, as after RESET MASTER or a restored dump.
func (c *session) unlogged(ctx context.Context) (GTIDPos, error) {
	applied, err := c.value(ctx, "read gtid_slave_pos", "SELECT @@global.gtid_slave_pos") // first: an applier logs, and then advances this
	if err != nil {
		return nil, err
	}
	logged, err := c.value(ctx, "read gtid_binlog_pos", "SELECT @@global.gtid_binlog_pos")
	if err != nil {
		return nil, err
	}
	if logged == "" {
		return ParseGTIDPos(applied)
	}
	head, err := c.query(ctx, "read the oldest binary log", "SHOW BINLOG EVENTS LIMIT 5")
	for _, event := range head {
		if m := gtidOfEvent.FindStringSubmatch(event["Info"]); m != nil && event["Event_type"] == "Gtid" {
			first, err := ParseGTID(m[1])
			if first.Seq--; err != nil || first.Seq == 0 {
				return nil, err
			}
			return GTIDPos{first.Domain: first}, nil
		}
	}
	return nil, err
}
