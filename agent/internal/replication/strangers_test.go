package replication

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// R28: only a session that the record cannot explain is a stranger, and a sighting lasts until a keeper has it.
func TestStrangers(t *testing.T) {
	grant := api.Grant{
		ReplicaSet: []string{"b:1", "c:1"},
		Members:    []api.Datasource{{Address: "a:1", ServerID: "1"}, {Address: "b:1", ServerID: "2"}, {Address: "c:1", ServerID: "3"}, {Address: "d:1", ServerID: "4"}},
	}
	readers := func(acknowledging int, ids ...string) mysql.Readers {
		r := mysql.Readers{Acknowledging: acknowledging, Position: "0-1-9"}
		for _, id := range ids {
			r.Sessions = append(r.Sessions, mysql.Reader{ServerID: id, Host: "host" + id})
		}
		return r
	}
	look := func(s *Strangers, readings ...mysql.Readers) bool {
		appeared, err := s.Look(t.Context(), func(context.Context) (mysql.Readers, error) {
			next := readings[0]
			if len(readings) > 1 {
				readings = readings[1:]
			}
			return next, nil
		}, grant)
		if err != nil {
			t.Fatal(err)
		}
		return appeared
	}
	for name, test := range map[string]struct {
		readings []mysql.Readers
		want     bool
	}{
		"the recorded replicas":           {[]mysql.Readers{readers(2, "2", "3")}, false},
		"a stale session":                 {[]mysql.Readers{readers(3, "2", "2", "3", "9")}, false},
		"an asynchronous reader":          {[]mysql.Readers{readers(2, "2", "3", "9")}, false},
		"a reconnect during the reading":  {[]mysql.Readers{readers(2, "2", "9"), readers(2, "2", "3", "9")}, false},
		"a count without a session":       {[]mysql.Readers{readers(3, "2", "3")}, false},
		"a stranger":                      {[]mysql.Readers{readers(3, "2", "3", "9")}, true},
		"a stranger in a replica's place": {[]mysql.Readers{readers(2, "2", "9")}, true},
		"a member outside the record":     {[]mysql.Readers{readers(3, "2", "3", "4")}, true},
		"an unregistered stranger":        {[]mysql.Readers{readers(3, "2", "3", "")}, true},
	} {
		if got := look(new(Strangers), test.readings...); got != test.want {
			t.Errorf("%s: a stranger appeared: %v", name, got)
		}
	}

	var s Strangers
	look(&s, readers(3, "2", "3", "9"))
	look(&s, readers(2, "2", "3"))
	report := s.Report()
	if !sighted(report) || report.Unrecorded[0].Address != "host9" {
		t.Fatalf("the stranger has left untold, and the report is %+v", report)
	}
	s.Told(report)
	if sighted(s.Report()) || s.Report().Position != "0-1-9" {
		t.Errorf("after the answer the report is %+v", s.Report())
	}
	broken := errors.New("denied")
	if _, err := s.Look(t.Context(), func(context.Context) (mysql.Readers, error) { return mysql.Readers{}, broken }, grant); !errors.Is(err, broken) || s.Report() != nil {
		t.Errorf("unreadable sessions give %v and the report %+v", err, s.Report())
	}
}

// MySQL counts a replica that has disconnected for a moment longer.
func TestLingeringDumpIsNoStranger(t *testing.T) {
	grant := api.Grant{Flavor: api.FlavorMySQL, Members: []api.Datasource{{Address: "a:1", ServerID: "1"}, {Address: "b:1", ServerID: "2"}}}
	for id, atOnce := range map[string]bool{"2": false, "": false, "9": true} {
		synctest.Test(t, func(t *testing.T) {
			var s Strangers
			look := func(sessions ...mysql.Reader) bool {
				_, err := s.Look(t.Context(), func(context.Context) (mysql.Readers, error) {
					return mysql.Readers{Acknowledging: len(sessions), Sessions: sessions}, nil
				}, grant)
				return err != nil || sighted(s.Report())
			}
			session := mysql.Reader{ServerID: id, Host: "host"}
			for range 2 { // each disconnect gets the whole time
				look()
				if look(session) != atOnce {
					t.Errorf("server_id %q: the first report is %+v", id, s.Report())
				}
				time.Sleep(dumpLingers) // of the fake clock
			}
			if !look(session) {
				t.Errorf("server_id %q: a session that stays is no stranger", id)
			}
		})
	}
}
