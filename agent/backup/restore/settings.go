package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// OptionFile names the file in a restored directory that has the settings for its server.
const OptionFile = "zero-restore.cnf"

const (
	zoneFile    = "zone"
	keyPassword = "file_key_management_filekey" // the password, or FILE: and a path
)

// engineDirectories are the options that can put an engine's files outside the data directory. A result has all files inside.
var (
	innoDBDirectories = []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory"}
	engineDirectories = append([]string{"aria_log_dir_path"}, innoDBDirectories...)
)

// settings are those of a backup's server, as the replay and the result need them.
type settings struct {
	mysql.DataSettings
	warnings []string
}

// settingsOf reads a backup's settings. The operator's options replace the recorded values.
func (r Request) settingsOf(base full.Manifest) (*settings, error) {
	recorded, err := base.Settings(r.Archive)
	if err != nil {
		return nil, err
	}
	t := &settings{}
	if recorded == nil {
		recorded = &mysql.DataSettings{}
		t.warn("backup %s does not record its server's settings: the binary logs were applied with this host's time zone, "+
			"and MariaDB's defaults unless --server-option gave others", base.ID)
	}
	t.DataSettings = *recorded
	t.Changed, t.Options = slices.Clone(recorded.Changed), map[string]string{}
	maps.Copy(t.Options, recorded.Options)
	t.set("lower_case_table_names", fmt.Sprint(base.LowerCaseTableNames), base.LowerCaseTableNames != 0)
	for _, option := range r.Options {
		name, value, valued := strings.Cut(strings.TrimPrefix(option, "--"), "=")
		name = strings.ReplaceAll(name, "-", "_")
		if _, known := t.Options[name]; valued && (known || strings.HasPrefix(name, "file_key_management_")) {
			t.set(name, value, name != keyPassword) // a report shows the changed ones
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.LogFilters)) {
		t.warn("the server of backup %s had %s=%s: the result lacks each later write that this filter kept out of the binary log", base.ID, name, t.LogFilters[name])
	}
	if lacks := base.Incomplete(); lacks != "" {
		t.warn("%s", lacks)
	}
	return t, t.findFiles()
}

func (t *settings) warn(format string, args ...any) {
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

func (t *settings) set(name, value string, changed bool) {
	t.Options[name] = value
	if changed && !slices.Contains(t.Changed, name) {
		t.Changed = append(t.Changed, name)
	}
}

// findFiles checks for the files that the settings name. No backup has them.
func (t *settings) findFiles() error {
	for _, name := range []string{"file_key_management_filename", keyPassword, "ft_stopword_file"} {
		path := strings.TrimPrefix(t.Options[name], "FILE:")
		if !filepath.IsAbs(path) || name == keyPassword && path == t.Options[name] {
			continue
		}
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("the backup's server had a file that no backup holds: %w: copy the file there, or name it with --server-option %s=PATH", err, name)
		}
	}
	return nil
}

// options returns the named options and the plugins, each as name=value.
func (t *settings) options(names []string) (list []string) {
	for _, library := range t.Plugins {
		list = append(list, "plugin_load_add="+library)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		list = append(list, name+"="+t.Options[name])
	}
	return list
}

func (t *settings) writeZone(s *stage) error {
	if t.Zone.Offsets == "" {
		return nil
	}
	zone, err := t.Zone.File()
	if err != nil {
		return err
	}
	return os.WriteFile(s.path(zoneFile), zone, 0o600)
}

// zone returns the path of the private server's time zone, or nothing for this host's zone.
func (t *settings) zone(s *stage) string {
	if t.Zone.Offsets == "" {
		return ""
	}
	return s.path(zoneFile)
}

func (t *settings) writeOptionFile(data string, options, directories []string) error {
	text := "# The settings that this data needs. Include this file last in the server's option files.\n"
	if t.Zone.Name != "" {
		text += fmt.Sprintf("# The backup's server ran in the system time zone %q.\n", t.Zone.Name)
	}
	for _, name := range directories {
		options = append(options, name+"=./")
	}
	return os.WriteFile(filepath.Join(data, OptionFile), []byte(text+mariabackup.OptionGroup(options)), 0o640)
}

// needs returns the settings that differ from the server's defaults.
func (t *settings) needs() []string {
	list := t.options(t.Changed)
	if t.Zone.Offsets != "" && t.Zone.Offsets != "0:0" {
		list = append(list, "system_time_zone="+t.Zone.Name)
	}
	return list
}

// findPlugins warns of the plugins that the private server could not load.
func (t *settings) findPlugins(ctx context.Context, db session) error {
	var dir string
	if err := db.conn.QueryRowContext(ctx, "SELECT @@plugin_dir").Scan(&dir); err != nil {
		return err
	}
	for _, library := range t.Plugins {
		if _, err := os.Stat(filepath.Join(dir, library)); err != nil {
			t.warn("the backup's server had a plugin that this host lacks, so tables that need it are unreadable or got another engine: %v", err)
		}
	}
	return nil
}

// Misplaced warns of the options that would start a server on other engine files than the result's.
// It looks at the options of the backup's server, and at this host's option files.
func (r Report) Misplaced(ctx context.Context) (warnings []string) {
	check := func(whose string, options map[string]string) {
		var found []string
		for _, name := range engineDirectories {
			if filepath.Clean(options[name]) != "." {
				found = append(found, name+"="+options[name])
			}
		}
		if len(found) > 0 {
			warnings = append(warnings, fmt.Sprintf("%s %s, but the result has those files in its own directory. A server that uses other such files "+
				"corrupts the result: include the result's %s last in its option files", whose, strings.Join(found, ", "), OptionFile))
		}
	}
	check("the backup's server had", r.directories)
	host, err := cmp.Or[flavor](r.flavor, mariaDB{}).hostOptions(ctx)
	if err != nil {
		return append(warnings, fmt.Sprintf("this host's option files were not checked: %v", err))
	}
	check("this host's option files have", host)
	return warnings
}
