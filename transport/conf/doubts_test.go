package conf

import (
	"strings"
	"testing"
)

func TestUnlikelyUnitsAreNamedAndKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct {
		keys, says string
		later      bool
	}{
		{"backup: {storage: /b, retention: 30}", "30 seconds", false},
		{"backup: {storage: /b, retention: 6m}", "not months", false},
		{"backup: {storage: /b, purge_after: 7}", "write 7d", false},
		{"backup: {storage: /b, offset: 3}", "write 3h", false},
		{"backup: {storage: /b, retention: 1209600, every: 30m, offset: 0}", "", false},
		{"backup: {storage: /b, retention: 14 days}", "", true},
		{"switch: {safe_binlog_delay: 16}", "16 bytes", false},
		{"settings: {wait_timeout: 10m}", "10485760 seconds", false},
		{"settings: {tmp_table_size: 64}", "64 bytes", false},
		{"settings: {tmp_table_size: 1.5G}", "", true},
		{"settings: {binlog_expire_logs_seconds: 864000}", "", true},
	} {
		content := []byte("basic: {config_name: c, user: probe}\nhost_groups: [{name: g, write: 'a:1', " + c.keys + "}]\n")
		next, err := Parse(content, Options{Dev: true})
		if err != nil {
			t.Fatal(c.keys, err)
		}
		said := strings.Join(Doubts(new(Config), next), "\n")
		if !strings.Contains(said, c.says) || (said == "") != (c.says == "") || next.HasLaterValues() != c.later {
			t.Errorf("%s: says %q; needs level 23: %v", c.keys, said, next.HasLaterValues())
		}
		if again := Doubts(next, next); again != nil {
			t.Errorf("%s: a stored value is questioned: %q", c.keys, again)
		}
		if sent := string(ForProxies(content)); strings.Contains(sent, "backup") || strings.Contains(sent, "settings") {
			t.Errorf("%s: proxies get %s", c.keys, sent)
		}
		if next.HostGroups[0].Settings["tmp_table_size"] == "1.5G" {
			t.Error("older agents get a size that they cannot read")
		}
	}
}
