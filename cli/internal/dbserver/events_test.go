package dbserver

import (
	"fmt"
	"strings"
	"testing"
)

func (s loadSite) disablesEvents(t *testing.T) {
	ctx, fence := t.Context(), s.Pick("read_only", "super_read_only")
	for status, sources := range map[string][]Source{":DISABLED": nil, "SIDE_DISABLED": {{}}} {
		must(t, s.root.Exec(ctx, "SET GLOBAL event_scheduler = OFF", "CREATE DATABASE cron", "SET NAMES latin1, sql_mode = 'ANSI', time_zone = '+03:00'",
			"CREATE DEFINER = clerk@localhost EVENT cron.`t``\xfc` ON SCHEDULE EVERY 1 DAY DO DO '\xfc'", fmt.Sprint("SET GLOBAL ", fence, " = ", len(sources))))
		f, err := s.root.Inspect(ctx)
		must(t, err)
		f.Sources = sources
		const ofEvent = " FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'cron'"
		unchanged := []string{
			"SELECT DEFINER, SQL_MODE, TIME_ZONE, STARTS, CHARACTER_SET_CLIENT, COLLATION_CONNECTION, EVENT_DEFINITION" + ofEvent, "SHOW BINARY LOGS", "SELECT @@" + fence,
		}
		before := s.ask(t, unchanged...)
		names, err := s.root.DisableEvents(ctx, f)
		must(t, err)
		if got := s.ask(t, "SELECT STATUS"+ofEvent); fmt.Sprint(names) != "[cron.t`ü]" || !strings.Contains(got, status) {
			t.Errorf("%q: %s, want %s", names, got, status)
		}
		if after := s.ask(t, unchanged...); after != before {
			t.Errorf("got\n%s\nwant\n%s", after, before)
		}
		must(t, s.root.Exec(ctx, "SET GLOBAL read_only = 0", "DROP DATABASE cron"))
	}
}
