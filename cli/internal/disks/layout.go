package disks

import (
	"cmp"
	"path/filepath"

	"github.com/zerokeeper/zero/transport/api"
)

// place is a directory, and what it holds. A place that holds "" is only counted, if another place is on its volume.
type place struct{ holds, dir string }

// Layout says where a daemon and its server write.
type Layout struct {
	places        []place
	binlog, relay string   // base names
	logs          []string // the other log files
	pid           int      // of the server; 0: unknown
}

// With adds a directory, unless it is "". holds is a value of api.Volume.Holds.
func (l Layout) With(holds, dir string) Layout {
	if dir != "" {
		l.places = append(l.places[:len(l.places):len(l.places)], place{holds, filepath.Clean(dir)})
	}
	return l
}

// OfServer returns the layout of a server with these variables. It is empty without datadir.
func OfServer(variables map[string]string, pid int) Layout {
	data := variables["datadir"]
	if data == "" {
		return Layout{}
	}
	absolute := func(path string) string {
		if filepath.IsAbs(path) {
			return filepath.Clean(path)
		}
		return filepath.Join(data, path)
	}
	l := Layout{pid: pid}.With(api.VolumeData, data)
	if base := variables["log_bin_basename"]; base != "" {
		l.binlog, l.relay = absolute(base), absolute(cmp.Or(variables["relay_log_basename"], "relay-bin"))
		l = l.With(api.VolumeBinlog, filepath.Dir(l.binlog)).With(api.VolumeRelay, filepath.Dir(l.relay))
	}
	for _, engine := range []struct{ holds, variable string }{
		{api.VolumeData, "innodb_data_home_dir"}, {api.VolumeData, "innodb_undo_directory"}, {api.VolumeRedo, "innodb_log_group_home_dir"},
	} {
		if dir := absolute(variables[engine.variable]); dir != filepath.Clean(data) {
			l = l.With(engine.holds, dir)
		}
	}
	for _, dir := range filepath.SplitList(variables["tmpdir"]) {
		l = l.With(api.VolumeTmp, absolute(dir))
	}
	for _, name := range []string{"log_error", "slow_query_log_file", "general_log_file", "server_audit_file_path"} {
		if file := variables[name]; file != "" {
			l.logs = append(l.logs, absolute(file))
			l = l.With("", filepath.Dir(absolute(file)))
		}
	}
	return l
}
