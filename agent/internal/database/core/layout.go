package core

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"syscall"
)

// Layout says where and how a server stores its data. All paths are absolute.
type Layout struct {
	Version Version `json:"version"`
	DataDir string  `json:"dataDir"`
	PIDFile string  `json:"pidFile"`
	// Logs are the base names and the index files of the binary log and the relay log.
	Logs []string `json:"logs"`
	// HostFiles are files and directories that belong to the host, not to the data.
	HostFiles []string `json:"hostFiles"`
	// Scattered names the settings that put an engine's files elsewhere than in DataDir.
	Scattered []string `json:"scattered,omitempty"`
	// EngineDirs has the directory that each of those settings names. It lacks a setting whose files have unusual names.
	EngineDirs map[string]string `json:"engineDirs,omitempty"`
	// Format holds the settings that must be equal on two servers that use the same files.
	Format map[string]string `json:"format"`
}

// Contents is what a server holds at one moment.
type Contents struct {
	Layout
	LogBin, ReadOnly bool
	Executed         string // the server's GTIDs, in its flavor's notation
}

var usualSystemFiles = regexp.MustCompile(`^(ibdata\d+:[^;]*;?)+$`)

func LayoutOf(v Record) Layout {
	l := Layout{DataDir: filepath.Clean(v["datadir"]), Format: map[string]string{}}
	path := func(name string) string {
		if filepath.IsAbs(v[name]) {
			return filepath.Clean(v[name])
		}
		return filepath.Join(l.DataDir, v[name])
	}
	paths := func(names ...string) (list []string) {
		for _, name := range names {
			if v[name] != "" {
				list = append(list, path(name))
			}
		}
		return list
	}
	l.PIDFile = path("pid_file")
	l.Logs = paths("log_bin_basename", "log_bin_index", "relay_log_basename", "relay_log_index", "relay_log_info_file")
	l.HostFiles = paths("log_error", "slow_query_log_file", "general_log_file", "server_audit_file_path", "socket", "pid_file", "tmpdir",
		"secure_file_priv", "init_file", "ssl_ca", "ssl_cert", "ssl_key", "file_key_management_filename")
	for _, name := range []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "aria_log_dir_path"} {
		if path(name) == l.DataDir {
			continue
		}
		l.Scattered = append(l.Scattered, name)
		if name != "innodb_data_home_dir" || usualSystemFiles.MatchString(v["innodb_data_file_path"]) {
			if l.EngineDirs == nil {
				l.EngineDirs = map[string]string{}
			}
			l.EngineDirs[name] = path(name)
		}
	}
	for _, name := range []string{"innodb_page_size", "lower_case_table_names"} {
		l.Format[name] = v[name]
	}
	return l
}

// Runs reports whether a server's process works in dataDir. A server that starts or stops counts too.
func Runs(dataDir string) bool { return FindProcess(dataDir) != 0 }

// Signal sends a signal to the server that works in dataDir, if one does.
func Signal(dataDir string, sig syscall.Signal) error {
	h, err := Hold(FindProcess(dataDir), dataDir)
	if err == nil {
		err = h.signal(sig)
		(&processes{held: h}).release()
	}
	if errors.Is(err, ErrNoProcess) || errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// Contents reads the variables. Executed is MySQL's gtid_executed.
func (c *Session) Contents(ctx context.Context) (Contents, error) {
	v, err := c.Settings(ctx, "read the server's paths", "SHOW GLOBAL VARIABLES")
	if err != nil {
		return Contents{}, err
	}
	has := Contents{Layout: LayoutOf(v), LogBin: v.On("log_bin"), ReadOnly: v.ReadOnly(), Executed: v["gtid_executed"]}
	has.Version, err = ParseVersion(v["version"])
	if has.Version.Flavor == MySQL { // the clone plugin refuses a donor with other values
		for _, name := range []string{"character_set_server", "collation_server", "character_set_filesystem", "version_compile_os", "version_compile_machine"} {
			has.Format[name] = v[name]
		}
	}
	return has, err
}
