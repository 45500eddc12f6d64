package tuning

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"
)

func TestValuesOnAHostOfTenGiB(t *testing.T) {
	for setting, want := range map[string]string{
		"max_connections=0500": "500", "max_allowed_packet=64m": "64M", "long_query_time=0.50": "0.5", "slow_query_log=1": "ON", "sql_mode=": "",
		BufferPool + "=60%": "6G", BufferPool + "=auto": "4352M", "time_zone=+02:00": "+02:00", "max_statement_time=0": "0",
		BufferPool + "=1.5G": "1536M", BufferPool + "=4GiB": "4G", "max_allowed_packet=64 MiB": "64M", "binlog_expire_logs_seconds=0": "0",
	} {
		name, value, _ := strings.Cut(setting, "=")
		if got, err := Resolve("", name, value, 10<<30); err != nil || Short(name, got) != want {
			t.Errorf("%s: got %q, %v, want %q", setting, got, err, want)
		}
	}
	for setting, want := range map[string]string{
		"max_conections=500": "did you mean max_connections", "innodb_redo_log_capacity=1G": "only of mysql",
		"init_connect=x": "cannot set", "datadir=x": "cannot set", "sync_binlog=0": "cannot set", "ssl_cipher=x": "cannot set", "read_only=0": "cannot set",
		BufferPool + "=1,5G": "a size", BufferPool + "=11G": "10240M", BufferPool + "=100%": "90%", BufferPool + "=99999999999T": "a size",
		"max_connections=5": "at least 30", "max_connections=50%": "whole number", "max_statement_time=0.1": "at least 5", "slow_query_log=maybe": "ON or OFF",
		"sql_mode=A\n": "words", "sql_mode=A'": "words", `sql_mode=A"`: "words", "sql_mode=A#": "words", "sql_mode=!include x": "words",
		"time_zone=../x": "offset", "thread_handling=no-threads": "pool-of-threads", "sql_mode=DEFAULT": "left out",
		"binlog_expire_logs_seconds=7": "at least 3600 seconds", "wait_timeout=1.5m": "of seconds", "expire_logs_days=7": "binlog_expire_logs_seconds",
	} {
		name, value, _ := strings.Cut(setting, "=")
		if _, err := Resolve("", name, value, 10<<30); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", setting, err, want)
		}
	}
}

func TestMemoryIsTheLowestLimit(t *testing.T) {
	host := fstest.MapFS{}
	for _, step := range []struct {
		file, text string
		want       int64
	}{
		{"proc/7/cgroup", "4:memory:/old\n0::/a/b\n", 0}, {"proc/meminfo", "MemTotal:   8 kB\n", 8192}, {"sys/fs/cgroup/a/b/memory.max", "max\n", 8192},
		{"sys/fs/cgroup/a/memory.max", "4096\n", 4096}, {"sys/fs/cgroup/memory/memory.limit_in_bytes", "2048\n", 2048},
	} {
		host[step.file] = &fstest.MapFile{Data: []byte(step.text)}
		if got, err := memoryOf(host, 7); got != step.want || (err != nil) != (got == 0) {
			t.Errorf("with %s: got %d, %v, want %d", step.file, got, err, step.want)
		}
	}
}

func FuzzAnAcceptedValueIsOneLineOfText(f *testing.F) {
	f.Add("sql_mode", "")
	f.Add("sql_mode", "A\ninit_file=/x")
	f.Add("time_zone", "Europe/Paris")
	f.Add(BufferPool, "60%")
	f.Fuzz(func(t *testing.T, name, value string) {
		ParseFile([]byte(name + " = " + value))
		plain, err := Resolve("", name, value, 10<<30)
		if err != nil {
			return
		}
		want := map[string]string{name: plain}
		if got := ParseFile(File(want, 10<<30)); !maps.Equal(got, want) || strings.ContainsAny(plain, "\r\n\t \"'\\#;!`") {
			t.Errorf("%q is read back as %q", want, got)
		}
	})
}
