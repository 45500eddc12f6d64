package fit

import (
	"maps"
	"testing"
)

func TestCarried(t *testing.T) {
	source := map[string]string{
		"sql_mode": "", "time_zone": "+02:00", "character_set_server": "latin1", "init_connect": "SET NAMES latin1", "secure_file_priv": "/old/",
		"innodb_buffer_pool_size": "1073741824", "read_only": "ON", "tx_read_only": "ON", "sync_binlog": "0", "innodb_flush_log_at_trx_commit": "2",
		"slave_exec_mode": "IDEMPOTENT", "binlog_format": "STATEMENT", "auto_increment_increment": "2",
	}
	if got, want := Carried("mariadb", source), map[string]string{"sql_mode": "", "time_zone": "+02:00", "character_set_server": "latin1"}; !maps.Equal(got, want) {
		t.Errorf("a group takes %v", got)
	}
	own, refuses := map[string]string{}, map[string]bool{}
	for name := range source {
		own[name] = "another"
	}
	for _, d := range Uncarried("mariadb", source, own) {
		refuses[d.Name] = d.Refuses
	}
	if !maps.Equal(refuses, map[string]bool{"init_connect": true, "secure_file_priv": false}) {
		t.Errorf("the other differences are %v", refuses)
	}
}
