package health

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// TestRemediesForMySQL: no remedy in a MySQL group names what only MariaDB knows.
func TestRemediesForMySQL(t *testing.T) {
	foreign := regexp.MustCompile(`SLAVE|MASTER|MariaDB|mariadb|init --print`)
	stop := stopAcknowledging(&api.Acknowledgers{Unrecorded: []api.Datasource{{Address: "db4:3306"}}}, "db4:3306")
	for _, kind := range finding.Kinds() {
		f := forMySQL(kind.New("").With(stop...))
		text := f.Remedy
		for _, c := range f.Commands {
			text += c.SQL
		}
		if len(f.Commands) != 3 || foreign.MatchString(text) {
			t.Errorf("%s: %s", kind, text)
		}
		if strings.Contains(text, "my.cnf") && !strings.Contains(text, "PERSIST") {
			t.Errorf("%s: a persisted value would defeat the remedy: %s", kind, text)
		}
	}
	delayed := judgeDelays(&fsm.HostGroup{Datasources: []string{"db2:3306"}}, map[string]time.Duration{"db2:3306": time.Hour})
	if text := forMySQL(delayed[0]).Text; foreign.MatchString(text) {
		t.Error(text)
	}
}

func TestMissingPlugins(t *testing.T) {
	server := func(plugins string) (s liveServer) {
		s.Tasks.CanClone, s.Tasks.CanDonate, s.Listen, s.Rehearsal = true, true, "db:7302", &api.Rehearsal{}
		s.Clients = &api.ClientView{Settings: map[string]string{fit.Plugins: plugins}}
		return s
	}
	old, both := server("clone,rpl_semi_sync_master"), server("audit_log,clone,rpl_semi_sync_master")
	if found := missingPlugins(old, both); len(found) != 1 || !strings.HasSuffix(found[0].Text, "plugins audit_log") {
		t.Errorf("a recipient with fewer plugins: %+v", found)
	}
	if found := missingPlugins(both, old); len(found) > 0 {
		t.Errorf("a recipient with more plugins: %+v", found)
	}
}
