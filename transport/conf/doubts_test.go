package conf

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestUnlikelyUnitsAreNamedAndKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct {
		keys, says string
		later      bool
	}{
		{"backup: {storage: /b, retention: 6m}", "not months", false},
		{"backup: {storage: /b, retention: 1209600, every: 30m, offset: 0}", "", false},
		{"backup: {storage: /b, retention: 14 days}", "", true},
		{"switch: {safe_binlog_delay: 16}", "16 bytes", false},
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

func TestANewValueWithTwoReadingsIsRefused(t *testing.T) {
	parse := func(groups string) *Config {
		t.Helper()
		c, err := Parse([]byte("basic: {config_name: c, user: probe}\nhost_groups:\n"+groups), Options{Dev: true})
		if err != nil {
			t.Fatal(groups, err)
		}
		return c
	}
	for keys, says := range map[string]string{
		"backup: {storage: /b, retention: 30}":        "write 30d for 30 days, or 30s for 30 seconds",
		"backup: {storage: /b, retention: '1209600'}": "1209600s",
		"backup: {storage: /b, purge_after: 7}":       "write 7d", "backup: {storage: /b, drill_every: 1}": "write 1d",
		"backup: {storage: /b, every: 24}": "write 24h", "backup: {storage: /b, offset: 3}": "write 3h", "backup: {storage: /b, drill_offset: 5}": "write 5h",
		"switch: {verify_every: 7}": "write 7d", "switch: {auto_ack_after: 1}": "write 1h",
		"settings: {wait_timeout: 10m}":                "write 600 for 10 minutes, or 10485760",
		"settings: {innodb_old_blocks_time: 1M}":       "write 60000 for",
		"settings: {wait_timeout: 1k}":                 "as 1024",
		"settings: {innodb_autoextend_increment: 64M}": "write 64 for 64 MiB",

		"backup: {storage: /b, retention: 0, every: 30s, offset: 3h}": "", "switch: {auto_ack_after: 0, frequency: 10}": "",
		"settings: {wait_timeout: 600, tmp_table_size: 64m, innodb_autoextend_increment: 64}": "",
	} {
		g, other := "- {name: g, write: 'a:1', "+keys+"}\n", "- {name: other, write: 'b:1'}\n"
		next := parse(g)
		err := CheckUnits(new(Config), next)
		if (err == nil) != (says == "") || err != nil && (!errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), says) || !strings.HasPrefix(err.Error(), "line 3:")) {
			t.Errorf("%s: %v", keys, err)
		}
		if err := CheckUnits(parse(other+g), next); err != nil {
			t.Errorf("%s: a stored value is refused when its group moves: %v", keys, err)
		}
		if err := CheckUnits(parse(strings.Replace(g, "name: g", "name: h", 1)), next); (err == nil) != (says == "") {
			t.Errorf("%s: another group has the value: %v", keys, err)
		}
		if doubts := Doubts(new(Config), next); doubts != nil {
			t.Errorf("%s: also questioned: %q", keys, doubts)
		}
	}
	if stored := parse("- {name: g, write: 'a:1', backup: {storage: /b, retention: 30}}\n").HostGroups[0].Backup; stored.Retention != 30*time.Second {
		t.Errorf("a stored 30 means %v", stored.Retention)
	}
}
