package core

import (
	"path/filepath"
	"slices"
)

// Readiness is what decides whether a server could take over, or follow a new primary.
type Readiness struct {
	Version     Version
	Variables   map[string]string // those that were asked for, if the server has them
	Domain      uint32            // of the server's own writes
	Connections uint64            // open now
	Skipped     uint64            // errors that replication has ignored since the start; on MySQL, applied transactions that gtid_executed lacks
	Directories []string          // that the server writes to: data, binary log, relay log, redo log and temporary files
	Hazards     []Hazard          // only on MySQL
	KeyFault    string            // why the agent cannot read MySQL's encrypted binary logs
}

// Hazard is a danger to a failover that no running variable shows.
type Hazard struct {
	Name, Value string
	Effect      string
	Remedy      string // whole sentences
	SQL         string // carries out the remedy; empty if that needs a decision
}

var DirectoryVariables = []string{"datadir", "log_bin_basename", "relay_log_basename", "innodb_log_group_home_dir", "tmpdir"}

func DirectoriesOf(v Record) []string {
	dirs := append(filepath.SplitList(v["tmpdir"]), v["datadir"], v["innodb_log_group_home_dir"])
	for _, log := range []string{"log_bin_basename", "relay_log_basename"} {
		dirs = append(dirs, filepath.Dir(v[log]))
	}
	for i, dir := range dirs {
		dirs[i] = filepath.Clean(dir)
		if !filepath.IsAbs(dir) {
			dirs[i] = filepath.Join(v["datadir"], dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
