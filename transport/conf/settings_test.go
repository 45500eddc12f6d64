package conf

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/tuning"
)

func TestServerSettings(t *testing.T) {
	const head = "basic: {config_name: c, user: u, password: '${env:P}'}\nhost_groups:\n  - name: g\n    write: a:1,b:1\n    settings:\n      "
	text := head + "max_connections: 500\n      innodb_buffer_pool_size: 60%\n      slow_query_log: ON\n      time_zone: +02:00\n"
	c := mustParse(t, text)
	if got := strings.Join(tuning.Pairs(c.HostGroups[0].Settings), " "); got != "innodb_buffer_pool_size=60% max_connections=500 slow_query_log=ON time_zone=+02:00" {
		t.Error(got)
	}
	hidden := mustParse(t, string(ForProxies([]byte(text))))
	if !c.HasSettings() || hidden.HasSettings() || len(Removals(c, hidden)) != 1 {
		t.Errorf("proxies must not get the section, and its loss is a removal: %q", Removals(c, hidden))
	}
	for line, want := range map[string]string{
		"max_conections: 500": "did you mean", "max-connections: 500": "as max_connections", "init_file: x": "cannot set", "sql_mode:": "one value",
		`sql_mode: "A\nB"`: "without spaces", "sql_mode: [A]": "one value", "{back_log: 1, back_log: 2}": "twice", "- back_log": "a mapping",
	} {
		if _, err := Parse([]byte(head+line+"\n"), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
