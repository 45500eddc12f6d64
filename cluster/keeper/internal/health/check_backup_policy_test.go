package health

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestLogsThatEndangerTheArchive(t *testing.T) {
	for _, c := range []struct {
		policy bool
		behind time.Duration
		server api.Rehearsal
		want   string
	}{
		{true, time.Hour, api.Rehearsal{LogFormat: "ROW"}, ""},
		{true, 0, api.Rehearsal{LogFormat: "MIXED"}, "warning binlog-format"},
		{false, 0, api.Rehearsal{LogFormat: "MIXED"}, "note binlog-format"},
		{true, 0, api.Rehearsal{LogsExpireS: 600}, "warning archive-expiry"},
		{false, time.Second, api.Rehearsal{LogsExpireS: 1}, ""},
		{true, 11 * time.Hour, api.Rehearsal{LogsExpireS: 86400}, ""},
		{false, 13 * time.Hour, api.Rehearsal{LogsExpireS: 86400}, "warning archive-expiry"},
	} {
		got := ""
		for _, f := range checkLogs(&fsm.HostGroup{Datasources: []string{"a:1"}}, "a:1", c.policy, api.Archive{AgeMS: new(c.behind.Milliseconds())}, &c.server) {
			got += string(f.Severity) + " " + f.Kind
		}
		if got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestOnlyARecentEqualComparisonProtects(t *testing.T) {
	now := time.Unix(1e9, 0)
	for want, v := range map[string]*api.VerifySummary{
		"off":          nil,
		"none yet":     {EveryMS: 1000, Running: true},
		"differs":      {Result: api.VerifyDiffers, Compared: now},
		"too long ago": {Result: api.VerifyEqual, EveryMS: 1000, Compared: now.Add(-time.Minute)},
		"":             {Result: api.VerifyEqual, Compared: now.Add(-time.Minute)},
	} {
		if got := unverified(v, now); got != want {
			t.Errorf("%+v: %q", v, got)
		}
	}
}
