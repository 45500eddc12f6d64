package mysql

import (
	"fmt"
	"testing"
	"time"
)

func TestDataSettingsKeepNoPassword(t *testing.T) {
	for key, want := range map[string]string{"hunter2": "", "FILE:/etc/key": "FILE:/etc/key"} {
		d := dataSettingsOf([]record{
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
	d := dataSettingsOf([]record{
		{"name": "old_mode", "fallback": "UTF8_IS_UTF8MB3"},
		{"name": "enforce_storage_engine"}, // the option refuses an empty value
		{"name": "innodb_ft_user_stopword_table", "value": "shop/words"},
	})
	if got := fmt.Sprint(d.Options, d.Changed); got != "map[innodb_ft_user_stopword_table:shop/words old_mode:] [innodb_ft_user_stopword_table old_mode]" {
		t.Error(got)
	}
}

func TestSystemZoneFile(t *testing.T) {
	file, err := SystemZone{Name: "NST", Offsets: "0:-12600 1000:-9000 2000:-12600 4000000000:3600"}.File()
	if err != nil {
		t.Fatal(err)
	}
	zone, err := time.LoadLocationFromTZData("", file)
	if err != nil {
		t.Fatal(err)
	}
	for at, want := range map[int64]int{-1: -12600, 999: -12600, 1000: -9000, 1999: -9000, 2000: -12600, 4100000000: 3600} {
		if _, got := time.Unix(at, 0).In(zone).Zone(); got != want {
			t.Errorf("offset %d at %d, want %d", got, at, want)
		}
	}
	for _, bad := range []string{"", "0", "0:x", "0:0  1:1"} {
		if _, err := (SystemZone{Offsets: bad}).File(); err == nil {
			t.Errorf("%q makes a file", bad)
		}
	}
}
