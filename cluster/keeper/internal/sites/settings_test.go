package sites

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/site"
)

func TestTakeSettings(t *testing.T) {
	for what, c := range map[string]struct {
		name, source, running string
		configured, followed  string // empty: none
		fresh                 bool
		taken, says           string
	}{
		"a difference":               {name: "time_zone", source: "+02:00", running: "SYSTEM", taken: "+02:00"},
		"a later change":             {name: "time_zone", source: "+03:00", running: "+02:00", configured: "+02:00", followed: "+02:00", taken: "+03:00"},
		"the standby's own value":    {name: "time_zone", source: "+02:00", running: "+01:00", configured: "+01:00", says: "keeps its own"},
		"an own value after a taken": {name: "time_zone", source: "+03:00", running: "+01:00", configured: "+01:00", followed: "+02:00", says: "keeps its own"},
		"setup's character set":      {name: "character_set_server", source: "latin1", running: "utf8mb4", configured: "utf8mb4", fresh: true, taken: "latin1"},
		"a lower limit":              {name: "max_connections", source: "100", running: "151"},
		"a value for the start":      {name: "ft_min_word_len", source: "2", running: "4", fresh: true, says: "zeroctl group restart"},
	} {
		only := func(value string) map[string]string {
			if value == "" {
				return nil
			}
			return map[string]string{c.name: value}
		}
		var plan site.Plan
		here := clients{configured: only(c.configured), followed: site.Followed{Settings: only(c.followed)}}
		here.takeSettings(&plan, &fsm.HostGroup{Name: "orders"}, site.Inspection{Settings: only(c.source), OwnSettings: only(c.running)}, c.fresh)
		said := strings.Join(append(plan.Warnings, plan.Obstacles...), "; ")
		if plan.Settings[c.name] != c.taken || !strings.Contains(said, c.says) || (said == "") != (c.says == "") {
			t.Errorf("%s: %+v", what, plan)
		}
		if c.taken != "" && site.FollowedIn(strings.Join(plan.Followed.NoteIn(nil, "orders"), "\n"), "orders").Settings[c.name] != c.taken {
			t.Errorf("%s: the configuration would record %+v", what, plan.Followed)
		}
	}
}

func TestStandbyFollowsUsersKeys(t *testing.T) {
	web := func(keys site.Keys) site.Entry { return site.Entry{Names: []string{"web"}, Keys: keys} }
	last := site.Keys{"networks": "10.0.1.0/24"}
	for own, want := range map[string]string{"10.0.1.0/24": "10.0.2.0/24", "10.9.0.0/16": "10.9.0.0/16"} {
		here := clients{Unlisted: true, follows: true, Users: []entry{{Entry: web(site.Keys{"networks": own})}}, followed: site.Followed{Users: []site.Entry{web(last)}}}
		main := clients{Unlisted: true, Known: true, Users: []entry{{Entry: web(site.Keys{"networks": "10.0.2.0/24", "replay": "true"})}}}
		d := here.differences(main, true)
		if len(d.Entries) != 1 || d.Entries[0].Keys["networks"] != want || d.Entries[0].Keys["replay"] != "true" || d.refusal("orders") != nil {
			t.Errorf("with its networks %s: %+v, %v", own, d.Entries, d.refusal("orders"))
		}
	}
}
