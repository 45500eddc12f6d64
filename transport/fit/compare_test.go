package fit

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func settings(pairs ...string) *api.ClientView {
	v := &api.ClientView{Settings: map[string]string{}}
	for i := 0; i < len(pairs); i += 2 {
		v.Settings[pairs[i]] = pairs[i+1]
	}
	return v
}

func TestCompare(t *testing.T) {
	view := func(change func(v *api.ClientView)) *api.ClientView {
		v := settings(scheduler, "ON")
		change(v)
		return v
	}
	tests := []struct {
		name               string
		primary, candidate *api.ClientView
		refuses, tells     string // names of the differences
	}{
		{"nothing is known of the candidate", settings("sql_mode", "STRICT_TRANS_TABLES"), nil, "", ""},
		{"nothing is known of the primary", nil, settings("sql_mode", ""), "", ""},
		{"an older agent does not say it", settings(), settings("sql_mode", ""), "", ""},
		{"the same", settings("sql_mode", "ANSI", TimeZone, "UTC 01:00:00"), settings("sql_mode", "ANSI", TimeZone, "UTC 01:00:00"), "", ""},
		{"another sql_mode", settings("sql_mode", "STRICT_TRANS_TABLES"), settings("sql_mode", ""), "sql_mode", ""},
		{"another time zone", settings(TimeZone, "UTC 01:00:00"), settings(TimeZone, "UTC 00:00:00"), "time zone", ""},
		{"no zone tables", settings(ZoneTables, Loaded), settings(ZoneTables, Missing), "time zone tables", ""},
		{"zone tables that the primary lacks", settings(ZoneTables, Missing), settings(ZoneTables, Loaded), "", ""},
		{"TLS is asked for", settings("require_secure_transport", "OFF"), settings("require_secure_transport", "ON"), "require_secure_transport", ""},
		{"TLS is no longer asked for", settings("require_secure_transport", "ON"), settings("require_secure_transport", "OFF"), "", ""},
		{"read-only sessions", settings("tx_read_only", "OFF"), settings("tx_read_only", "ON"), "tx_read_only", ""},
		{"errors are skipped on both", settings("slave_skip_errors", "1062"), settings("slave_skip_errors", "1062"), "slave_skip_errors", ""},
		{"only the primary would skip errors", settings("slave_skip_errors", "1062"), settings("slave_skip_errors", "OFF"), "", ""},
		{"shorter packets", settings("max_allowed_packet", "16777216"), settings("max_allowed_packet", "1048576"), "max_allowed_packet", ""},
		{"smaller transactions", settings("max_binlog_cache_size", "18446744073709547520"), settings("max_binlog_cache_size", "65536"), "max_binlog_cache_size", ""},
		{"longer packets", settings("max_allowed_packet", "1048576"), settings("max_allowed_packet", "16777216"), "", ""},
		{"fewer connections", settings("max_connections", "500"), settings("max_connections", "151"), "", "max_connections"},
		{"a limit that the primary has not", settings("max_user_connections", "0"), settings("max_user_connections", "10"), "", "max_user_connections"},
		{"no limit any more", settings("max_user_connections", "10"), settings("max_user_connections", "0"), "", ""},
		{"a fraction", settings("max_statement_time", "1.500000"), settings("max_statement_time", "1.000000"), "", "max_statement_time"},
		{"what refuses comes first", settings("max_connections", "2", "tx_isolation", "REPEATABLE-READ"), settings("max_connections", "1", "tx_isolation", "READ-COMMITTED"), "tx_isolation", "max_connections"},
		{"a table does not open", &api.ClientView{}, &api.ClientView{Damaged: map[string]string{"a.t": "1877"}}, DamagedTables, ""},
		{"it does not open on the primary either", &api.ClientView{Damaged: map[string]string{"a.t": "1812"}}, &api.ClientView{Damaged: map[string]string{"a.t": "1877"}}, "", ""},
		{"a user is refused", &api.ClientView{}, &api.ClientView{Refused: map[string]string{"web": "1045"}}, "login of web", ""},
		{"a user is refused by both", &api.ClientView{Refused: map[string]string{"web": "1045"}}, &api.ClientView{Refused: map[string]string{"web": "1045"}}, "", "login of web"},
		{"a user is refused, of the primary nothing is known", nil, &api.ClientView{Refused: map[string]string{"web": "1045"}}, "login of web", ""},
		{"filters, the same on both", &api.ClientView{Filters: map[string]string{"replicate_ignore_db": "a"}}, &api.ClientView{Filters: map[string]string{"replicate_ignore_db": "a"}}, "replicate_ignore_db", ""},
		{"filters of the binary log", nil, &api.ClientView{Filters: map[string]string{"binlog_do_db": "a"}}, "binlog_do_db", ""},
		{"filters of the primary", &api.ClientView{Filters: map[string]string{"replicate_ignore_db": "a"}}, &api.ClientView{}, "", "replicate_ignore_db"},
		{"events that nobody would enable", view(func(v *api.ClientView) { v.Events = []string{"shop.tick"} }), &api.ClientView{NoEvents: "not managed"}, "events", ""},
		{"events that its agent enables", view(func(v *api.ClientView) { v.Events = []string{"shop.tick"} }), &api.ClientView{}, "", ""},
		{"events that do not run", view(func(v *api.ClientView) {
			v.Events, v.Settings = []string{"shop.tick"}, map[string]string{scheduler: "OFF"}
		}), &api.ClientView{NoEvents: "not managed"}, "", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var refuses, tells []string
			for _, d := range Compare(test.primary, test.candidate) {
				if d.Effect == "" {
					t.Errorf("%s has no effect", d.Name)
				}
				if d.Refuses {
					refuses = append(refuses, d.Name)
					if len(tells) > 0 {
						t.Errorf("%s comes after what refuses nothing", d.Name)
					}
				} else {
					tells = append(tells, d.Name)
				}
			}
			if got := strings.Join(refuses, ", "); got != test.refuses {
				t.Errorf("it is refused for %q, want %q", got, test.refuses)
			}
			if got := strings.Join(tells, ", "); got != test.tells {
				t.Errorf("told is %q, want %q", got, test.tells)
			}
		})
	}
}
