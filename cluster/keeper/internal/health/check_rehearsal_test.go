package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// rehearsed returns a group of the primary a:1 and two replicas, whose agents have tried everything and found nothing.
func rehearsed() (*fsm.HostGroup, []liveServer) {
	g := &fsm.HostGroup{Name: "orders", Datasources: []string{"a:1", "b:1", "c:1"}}
	servers := make([]liveServer, len(g.Datasources))
	for i, address := range g.Datasources {
		s := &servers[i]
		s.mayLead, s.Address, s.ServerID, s.MySQL.Status = true, address, fmt.Sprint(i+1), 1
		s.Rehearsal = &api.Rehearsal{Series: "mariadb 10.11"}
		for _, other := range g.Datasources {
			s.Rehearsal.Trials = append(s.Rehearsal.Trials, api.Trial{Of: api.TrialSource, Address: other})
		}
		if i > 0 {
			s.Source, s.Applied = "a:1", "0-1-50"
		}
	}
	return g, servers
}

func connections(s *liveServer, open, most int) {
	s.MySQL.Connected, s.Clients = open, &api.ClientView{Settings: map[string]string{"max_connections": fmt.Sprint(most)}}
}

func TestJudgeRehearsals(t *testing.T) {
	const a, b, c = 0, 1, 2
	for name, test := range map[string]struct {
		deed func(*fsm.HostGroup, []liveServer)
		want string
	}{
		"nothing":          {func(*fsm.HostGroup, []liveServer) {}, ""},
		"an older agent":   {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal = nil }, ""},
		"a check is open":  {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.Unknown = []string{"disk"} }, "rehearsal-unknown b:1"},
		"a trial is open":  {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.Trials = nil }, "rehearsal-unknown b:1"},
		"a switch is open": {func(g *fsm.HostGroup, s []liveServer) { g.OpenSwitch, s[b].Rehearsal.Trials = "s", nil }, ""},
		"a refused login": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Rehearsal.Trials[c].Error, s[b].Rehearsal.Trials[c].Commands = "locked", []api.RemedyCommand{{SQL: "UNLOCK"}}
		}, "source-refused c:1 UNLOCK on c:1"},
		"a server that is down": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Rehearsal.Trials[c].Error, s[c].MySQL.Status = "refused", 0
		}, ""},
		"a server that never leads": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Rehearsal.Trials[c].Error, s[c].mayLead, s[c].Rehearsal.Domain = "refused", false, 3
		}, ""},
		"what switches heed": {func(_ *fsm.HostGroup, s []liveServer) { s[b].NoFollow = map[string]string{"c:1": "refused"} }, "source-refused c:1"},
		"a donor": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Tasks.CanClone, s[a].Tasks.CanDonate, s[a].Listen = true, true, "a:2"
			s[b].Rehearsal.Trials = append(s[b].Rehearsal.Trials, api.Trial{Of: api.TrialDonor, Address: "a:1", Error: "token"})
		}, "donor-unreachable a:1"},
		"twins": {func(_ *fsm.HostGroup, s []liveServer) { s[b].ServerID = "1" }, "server-id-twice b:1 SET GLOBAL server_id=2 on b:1"},
		"a changed twin": {func(_ *fsm.HostGroup, s []liveServer) { s[a].ServerID, s[a].Rehearsal.FirstID = "3", "7" },
			"server-id-twice a:1 SET GLOBAL server_id=7 on a:1"},
		"another domain":      {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.Domain = 7 }, "domain-differs b:1 SET GLOBAL gtid_domain_id=0 on b:1"},
		"a replicated domain": {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.Domain, s[b].Applied = 7, "0-1-50,7-2-3" }, ""},
		"another series":      {func(_ *fsm.HostGroup, s []liveServer) { s[c].Rehearsal.Series = "mariadb 11.4" }, "series-differs c:1"},
		"a harmless purge":    {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.LogsAfter = "0-1-50" }, ""},
		"a purge past an errant server": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Rehearsal.LogsAfter, s[c].Tasks.Rebuild = "0-1-51", "errant"
		}, ""},
		"logs outlast a delay": {func(_ *fsm.HostGroup, s []liveServer) { s[a].Rehearsal.LogsExpireS, s[c].DelayS = 61, 60 }, ""},
		"a delay outlasts logs": {func(_ *fsm.HostGroup, s []liveServer) { s[a].Rehearsal.LogsExpireS, s[c].DelayS = 2, 60 },
			"binlogs-expire a:1 SET GLOBAL binlog_expire_logs_seconds=86460 on a:1"},
		"room for the primary's sessions": {func(_ *fsm.HostGroup, s []liveServer) { connections(&s[a], 97, 500); connections(&s[b], 5, 100) }, ""},
		"no room for them": {func(_ *fsm.HostGroup, s []liveServer) { connections(&s[a], 98, 500); connections(&s[b], 5, 100) },
			"connections-full b:1 SET GLOBAL max_connections=500 on b:1"},
		"an old primary begins to replicate": {func(_ *fsm.HostGroup, s []liveServer) {
			s[b].Rehearsal.LogsAfter, s[c].Applied, s[c].Position = "0-1-1", "", "0-1-50"
		}, ""},
		"a purge too many": {func(_ *fsm.HostGroup, s []liveServer) { s[b].Rehearsal.LogsAfter = "0-1-51" }, "binlogs-purged b:1"},
	} {
		g, servers := rehearsed()
		test.deed(g, servers)
		var got []string
		for _, f := range judgeRehearsals(g, servers) {
			got = append(got, f.Kind, f.Subject)
			for _, command := range f.Commands {
				got = append(got, command.SQL, "on", command.On)
			}
		}
		if text := strings.Join(got, " "); text != test.want {
			t.Errorf("%s: %q, want %q", name, text, test.want)
		}
	}
}
