package mysql

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/markers"
)

func TestMySQLMarkersOfReplica(t *testing.T) { TestMarkersOfReplica(t) }

// TestMarkersOfReplica: positions tell lag from damage, and the remedies of replay-unprepared reach a replica.
func TestMarkersOfReplica(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var got markers.Problem
	d := Dialer{Timeout: time.Minute, Markers: func(p markers.Problem) { got = p }}
	want := func(after string, problem markers.Problem, caughtUp bool) {
		t.Helper()
		if caughtUp {
			must(b.proc.WaitCaughtUp(t.Context(), a.proc.Instance))
		}
		must(d.Probe(t.Context(), b.addr, testUser, testPassword))
		owed, has := d.Position(t.Context(), a.addr, testUser, testPassword), d.Position(t.Context(), b.addr, testUser, testPassword)
		must(owed.Union(has).Err())
		if got != problem || has.Covers(owed) != caughtUp {
			t.Fatalf("after %s: %q at %v of %v, want %q", after, got, has, owed, problem)
		}
	}
	a.createMarkers(t, testUser)
	want("no replication", markers.Missing, false)
	replicate(t, a, b)
	want("replication", "", true)
	table := markers.Table(testUser)
	for damage, problem := range map[string]markers.Problem{
		"DROP PROCEDURE " + markers.Lasting: markers.NoRoutine, "DROP TABLE " + table: markers.Missing, "DROP DATABASE " + markers.Database: markers.Missing,
	} {
		a.exec(t, "REPLACE INTO "+table+" VALUES (1,1,1,1,1)")
		want("a commit", "", true)
		must(b.proc.Force(t.Context(), "SET sql_log_bin=0", damage))
		want(damage, problem, true)
		if problem != markers.NoRoutine {
			must(a.proc.Exec(t.Context(), markers.Drop(testUser)...))
		}
		a.createMarkers(t, testUser)
		a.exec(t, "UPDATE "+table+" SET commits=2") // stops a replica that lacks a row
		want("the repair of "+damage, "", true)
	}
}
