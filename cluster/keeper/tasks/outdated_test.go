package tasks

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAChangeStartsABackup(t *testing.T) {
	now := night(all()).now
	base := on("abc", func(s *server) {
		s.Archive = api.Archive{Policy: "p", Settings: "old", BaseSettings: "old", BaseServer: "b", BaseStartedMS: now.Add(-time.Hour).UnixMilli()}
	})
	set := func(servers, digest string, ago time.Duration) change {
		return on(servers, func(s *server) { s.Archive.Settings, s.Archive.SettingsChangedMS = digest, now.Add(-ago).UnixMilli() })
	}
	reopened := func(ago time.Duration) change { return func(v *view) { v.group.Reopened = now.Add(-ago).UnixNano() } }
	loaded := func(ago time.Duration, doubts ...fsm.Doubt) change { // the backup is the primary's
		return all(on("a", func(s *server) { s.Archive.BaseServer = "a" }), func(v *view) { v.compared.Unlogged, v.compared.Doubts = now.Add(-ago).UnixNano(), doubts })
	}
	for _, d := range []decision{
		{"an unlogged load", loaded(time.Minute, fsm.Doubt{Address: "b"}, fsm.Doubt{Address: "c"}), "a"},
		{"a backup after the load", loaded(2*time.Hour, fsm.Doubt{Address: "b"}, fsm.Doubt{Address: "c"}), ""},
		{"a load that may have outlasted the backup", loaded(2*time.Hour, fsm.Doubt{Address: "b", Until: now.Add(-time.Minute).UnixNano()}), "b"},
		{"no change", all(), ""},
		{"all servers", set("abc", "new", time.Minute), "b"},
		{"only the primary", set("a", "new", time.Minute), "a"},
		{"only a replica", set("b", "new", time.Minute), ""},
		{"just now", set("a", "new", time.Second), ""},
		{"changed back", set("a", "old", time.Minute), ""},
		{"a replica that always differs", set("a", "new", 2*time.Hour), ""},
		{"that replica follows", all(set("a", "new", 2*time.Hour), set("b", "new", time.Minute)), "b"},
		{"the backup's server has drifted", on("b", func(s *server) { s.drift = "app.t differs" }), "c"},
		{"another has drifted", on("c", func(s *server) { s.drift = "app.t differs" }), ""},
		{"it was rebuilt since", func(v *view) { v.compared.Doubts = []fsm.Doubt{{Address: "b", Until: now.UnixNano() - 1}} }, "b"},
		{"it still differs", func(v *view) { v.compared.Doubts = []fsm.Doubt{{Address: "b"}} }, "c"},
		{"a restore test found other rows", on("a", func(s *server) { s.Archive.BaseDoubt = api.DoubtDrill }), "a"},
		{"a doubt without a policy", on("a", func(s *server) { s.Archive.BaseDoubt, s.Archive.Policy = api.DoubtDrift, api.NoBackupPolicy }), ""},
		{"a reopen", reopened(time.Minute), "b"},
		{"a reopen before the backup", reopened(2 * time.Hour), ""},
		{"no policy", all(reopened(time.Minute), on("a", func(s *server) { s.Archive.Policy = api.NoBackupPolicy })), ""},
		{"maintenance", all(reopened(time.Minute), maintenance), ""},
		{"a backup that the audit has not seen", all(reopened(time.Minute), had("c", fsm.TaskBackup, fsm.TaskDone, time.Second)), ""},
	} {
		if got := night(all(base, d.change)).renewalSource(); got != d.want {
			t.Errorf("%s: %q, want %q", d.name, got, d.want)
		}
	}
}
