package conf

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// TestExtendedSyntax: each spelling means what its basic spelling means, and proxies get the basic one.
func TestExtendedSyntax(t *testing.T) {
	for _, test := range []struct{ key, extended, basic string }{
		{"switch.auto_failover", "yes", "true"},
		{"switch.need_binlog_check", "Off", "false"},
		{"users[].require_tls", `"true"`, "true"},
		{"switch.backend_ping_count", "010", "10"},
		{"switch.backend_ping_count", "09", "9"},
		{"switch.max_held", "1_000", "1000"},
		{"switch.vote_approve_ratio", `"60"`, "60"},
		{"switch.safe_load", "'2.5'", "2.5"},
		{"switch.safe_binlog_delay", "32 MiB", "33554432"},
		{"switch.max_held_bytes", "100MB", "100000000"},
		{"switch.auto_ack_after", "14d", "336h"},
		{"switch.frequency", "020", "20s"},
		{"switch.frequency", `"20"`, "20s"},
		{"switch.never", "[10.0.0.2:3306]", `"10.0.0.2:3306"`},
		{"switch.prefer", "\n    - 10.0.0.2:3306\n    - 10.0.0.1:3306", `"10.0.0.2:3306,10.0.0.1:3306"`},
		{"host_groups[].write", `"[a:1, [::2]:1]"`, `"a:1,[::2]:1"`},
		{"switch.policy", "\tavailable\t# a\tb\n\t\n\t# c", "available"},
	} {
		extended := []byte(schemaDoc(map[string]string{test.key: test.extended}, ""))
		basic := []byte(schemaDoc(map[string]string{test.key: test.basic}, ""))
		got, want := mustParse(t, string(extended)), mustParse(t, string(basic))
		got.digest, got.Warnings, got.explicit = want.digest, want.Warnings, want.explicit
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %s gives %+v, want %+v", test.key, test.extended, got, want)
		}
		if !Extended(extended) || Extended(basic) {
			t.Errorf("%s: %s is extended: %t, %s: %t", test.key, test.extended, Extended(extended), test.basic, Extended(basic))
		}
		_, name := splitPath(test.key)
		if sent := ForProxies(extended); Extended(sent) || !strings.Contains(string(sent), " "+name+": "+test.basic+"\n") {
			t.Errorf("%s: %s reaches a proxy as\n%s", test.key, test.extended, sent)
		}
	}
	if Extended([]byte(example(t))) {
		t.Error("older keepers would refuse the example")
	}
}

func TestEmptyCandidatesOverride(t *testing.T) {
	content := schemaDoc(map[string]string{"switch.never": "10.1.0.2:3306"}, "    switch:\n      never: []\n")
	if c := mustParse(t, content); c.HostGroups[0].Switch.Never != "10.1.0.2:3306" || c.HostGroups[1].Switch.Never != "" {
		t.Errorf("%+v", c.HostGroups)
	}
	if sent := ForProxies([]byte(content)); Extended(sent) {
		t.Errorf("a proxy gets\n%s", sent)
	}
}

func TestValuesWithoutEffect(t *testing.T) {
	for _, test := range []struct{ global, group, want string }{
		{"never: [a:1, C:1]", "prefer: b:1", ""},
		{"never: localhost:1", "", "switch.never: localhost:1 has no effect: it is not in the write list of any host group"},
		{"prefer: [a:1, a:2]", "", "switch.prefer: a:2 has no effect: it is not in the write list"},
		{"", "never: c:1", "host_groups[0].switch.never: c:1 has no effect: it is not in the write list of this host group"},
		{"never: a:1", "never: b:1", "switch.never: a:1 has no effect: host group g has its own never"},
		{"never: a:1", "prefer: a:1", "host_groups[0].switch.prefer: a:1 has no effect: it is in never too"},
		{"safe_binlog_delay: 16", "", "switch.safe_binlog_delay: has no unit, so it means 16 bytes; write 16MiB"},
		{"safe_binlog_delay: 16B", "", ""},
	} {
		content := fmt.Sprintf(`basic: {config_name: c, user: u, password: "${env:P}"}
users: []
switch:
  failsafe: false
  %s
host_groups:
- name: g
  write: [a:1, b:1]
  switch:
    failsafe: false
    %s
- name: h
  write: c:1, d:1
`, test.global, test.group)
		got := mustParse(t, content).Warnings
		if len(got) != min(len(test.want), 1) || len(got) == 1 && !strings.Contains(got[0].String(), test.want) {
			t.Errorf("%q, %q: warnings %v, want %q", test.global, test.group, got, test.want)
		}
	}
}

func TestInvisibleMistakesAreNamed(t *testing.T) {
	for content, want := range map[string]string{
		minimal + "switch:\n  policy:\u00a0available\n  failsafe: true\n": "line 7:10: a no-break space",
		strings.Replace(minimal, "${env:P}", "${file:/a\tb}", 1):          "line 1:54: a tab",
	} {
		if _, err := Parse([]byte(content), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
