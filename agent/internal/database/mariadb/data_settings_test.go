package mariadb

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestDataSettingsKeepNoPassword(t *testing.T) {
	for key, want := range map[string]string{"hunter2": "", "FILE:/etc/key": "FILE:/etc/key"} {
		d := dataSettingsOf([]core.Record{
			{"name": "datadir", "value": "/data/"},
			{"name": "file_key_management_filekey", "value": key},
			{"name": "report_password", "value": "hunter2"},
			{"name": "time_zone", "value": "SYSTEM", "fallback": "SYSTEM"},
			{"name": "ft_stopword_file", "value": "(built-in)"},
			{"name": "innodb_undo_directory", "value": "./"},
			{"name": "innodb_log_group_home_dir", "value": "/redo"},
		})
		if got := d.Options["file_key_management_filekey"]; got != want {
			t.Errorf("the key %q is recorded as %q", key, got)
		}
		delete(d.Options, "file_key_management_filekey")
		if got := fmt.Sprint(d.Options, d.Directories); got != "map[default_time_zone:SYSTEM] map[innodb_log_group_home_dir:/redo]" {
			t.Error(got)
		}
	}
}

func TestDataSettingsKeepAnEmptiedDefault(t *testing.T) {
	d := dataSettingsOf([]core.Record{
		{"name": "old_mode", "fallback": "UTF8_IS_UTF8MB3"},
		{"name": "enforce_storage_engine"}, // the option refuses an empty value
		{"name": "innodb_ft_user_stopword_table", "value": "shop/words"},
	})
	if got := fmt.Sprint(d.Options, d.Changed); got != "map[innodb_ft_user_stopword_table:shop/words old_mode:] [innodb_ft_user_stopword_table old_mode]" {
		t.Error(got)
	}
}
