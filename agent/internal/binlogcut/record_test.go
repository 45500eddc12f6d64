package binlogcut

import (
	"math"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const someUUID = "11111111-1111-1111-1111-111111111111"

// look is the input of Record.Look.
type look struct {
	mysql.State
	grants  []api.Grant
	readers *api.Acknowledgers
}

func primaryAt(position string) look {
	semiSync := mysql.SemiSync{SourceEnabled: true, SourceActive: true, WaitPoint: "AFTER_SYNC", TimeoutMS: math.MaxInt64, WaitNoReplica: true, Acknowledged: 5}
	return look{
		State:  mysql.State{Flavor: mysql.MySQL, Started: 100, ServerUUID: someUUID, GTIDBinlogPos: position, SemiSync: semiSync},
		grants: []api.Grant{{Primary: api.Datasource{Address: "a:3306"}, Committed: 1}},
	}
}

func (l look) by(r *Record) { r.Look(l.State, l.grants, l.readers) }

func openRecord(dir string) *Record { return OpenRecord(dir, "a:3306", hclog.NewNullLogger()) }

// R45: the stored record covers only commits that have waited.
func TestRecord(t *testing.T) {
	const first, second, none = someUUID + ":1", someUUID + ":1-9", ""
	outsider := []api.Datasource{{ServerID: "9"}}
	for name, c := range map[string]struct {
		change func(*look)
		before string
	}{
		"no change":                    {func(*look) {}, first},
		"no keeper":                    {func(l *look) { l.grants = nil }, first},
		"the next primary is alone":    {func(l *look) { l.grants[0] = api.Grant{Degraded: true} }, first},
		"an asynchronous reader":       {func(l *look) { l.readers = &api.Acknowledgers{Unrecorded: outsider} }, first},
		"off and on again":             {func(l *look) { l.SemiSync.SwitchOffs++ }, second},
		"a commit without a replica":   {func(l *look) { l.SemiSync.Unacknowledged++ }, second},
		"FLUSH STATUS":                 {func(l *look) { l.SemiSync.Acknowledged = 0 }, second},
		"another process":              {func(l *look) { l.Started++ }, second},
		"a lapse without a keeper":     {func(l *look) { l.SemiSync.SwitchOffs, l.grants = 1, nil }, none},
		"off":                          {func(l *look) { l.SemiSync.SourceActive = false }, none},
		"AFTER_COMMIT":                 {func(l *look) { l.SemiSync.WaitPoint = "AFTER_COMMIT" }, none},
		"degraded":                     {func(l *look) { l.grants[0].Degraded = true }, none},
		"a stranger that acknowledges": {func(l *look) { l.readers = &api.Acknowledgers{Surplus: 1, Unrecorded: outsider} }, none},
		"a replica":                    {func(l *look) { l.Replication = &mysql.Replication{} }, none},
		"MariaDB":                      {func(l *look) { l.Flavor = mysql.MariaDB }, none},
	} {
		dir, next := t.TempDir(), primaryAt(second)
		r := openRecord(dir)
		primaryAt(first).by(r)
		c.change(&next)
		next.by(r)
		if w, found := openRecord(dir).get(); w.Before != c.before || found != (c.before != none) || w.OtherReaders != (found && next.readers != nil) {
			t.Errorf("%s: %+v, want a record after %q", name, w, c.before)
		}
	}
}

func TestShutdownEndsTheRecord(t *testing.T) {
	for _, shutDown := range []bool{false, true} {
		dir := t.TempDir()
		r := openRecord(dir)
		primaryAt("").by(r)
		r.NoteShutdown(health.Status{Dead: true, ShutDown: shutDown})
		if _, found := openRecord(dir).get(); found == shutDown {
			t.Errorf("shut down: %v, and the record stays: %v", shutDown, found)
		}
	}
}
