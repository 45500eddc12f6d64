package state

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestRecordAndRestore(t *testing.T) {
	const serializable = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"
	for name, c := range map[string]struct{ run, want []string }{
		"reads and writes":       {[]string{"SELECT 1", "DELETE FROM t"}, nil},
		"the last value wins":    {[]string{"SET @a=1", "SET @b=2", "SET @a=3"}, []string{"SET @`b`=2", "SET @`a`=3"}},
		"a pending setting":      {[]string{serializable}, []string{serializable}},
		"a setting that is used": {[]string{serializable, "BEGIN", "COMMIT"}, nil},
	} {
		s := after(c.run...)
		s.Detach()
		b, sent := server(bytes.Repeat(okAnswer, 1+len(c.want))) // the first answers a ping
		if err := s.Restorer(b).Restore(t.Context(), false); err != nil || !slices.Equal(sent.queries, c.want) {
			t.Errorf("%s: replayed %q, %v, want %q", name, sent.queries, err, c.want)
		}
	}
}

func TestRefusedReplayEndsTheSession(t *testing.T) {
	b, _ := server(okAnswer, refusal)
	err := after("SET sql_log_bin=0").Restorer(b).Restore(t.Context(), false)
	if e, ok := errors.AsType[*packet.Error](err); !ok || e.Code != packet.CodeConnectionKilled || !strings.Contains(e.Message, "sql_log_bin") {
		t.Errorf("got %v", err)
	}
}

func TestTrackerReports(t *testing.T) {
	for text, hidden := range map[string]bool{"INSERT t VALUES (1)": true, "SELECT a FROM v": true, "SET @a=1": false} {
		s := after()
		b, _ := server()
		s.Recorder(b).noteChanges(statement(s, text), packet.Changes{From: packet.TrackState})
		if s.NeedsInspection() != hidden || (s.Unmovable() != "") != hidden {
			t.Errorf("a change reported for %s: needs inspection %v, unmovable %q", text, s.NeedsInspection(), s.Unmovable())
		}
	}
}

func TestInspect(t *testing.T) {
	g, err := gate.New("main", gate.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	seven, call, assign := rowAnswer("7", "7", "binary", "binary"), []string{"CALL p()"}, []string{"SET @a=3+4"}
	for name, c := range map[string]struct {
		run               []string
		answers           [][]byte
		err               error
		replay, unmovable string
	}{
		"an expression":         {run: assign, answers: [][]byte{seven}, replay: "SET @`a`=7"},
		"an unreadable value":   {run: assign, answers: [][]byte{refusal}, unmovable: "@a could not be read"},
		"a lost transaction":    {run: append([]string{"BEGIN"}, assign...), err: ErrWorkLost, unmovable: "before its server was gone"},
		"a routine's variable":  {run: call, answers: [][]byte{rowAnswer("0 0 0 0 0 0", "shop", "0", "1 4061."), seven}, replay: "SET @`a`=7"},
		"a routine's insert id": {run: call, answers: [][]byte{rowAnswer("0 0 0 0 0 42", "shop", "0", "0")}, replay: "SET last_insert_id=42"},
		"a routine's lock":      {run: call, answers: [][]byte{rowAnswer("1 0 0 0 0 0", "shop", "0", "0")}, err: ErrDiscard, unmovable: "GET_LOCK"},
		"a routine's table":     {run: call, answers: [][]byte{rowAnswer("0 1 0 0 0 0", "shop", "0", "0"), refusal, okAnswer}, unmovable: "temporary tables"},
		"a list that was cut":   {run: call, answers: [][]byte{rowAnswer("0 0 0 0 0 0", "shop", "0", "2 4061.")}, unmovable: "not seen"},
		"a refused inspection":  {run: call, answers: [][]byte{refusal}, unmovable: "not seen"},
	} {
		t.Run(name, func(t *testing.T) {
			s := after(c.run...)
			b, sent := server(c.answers...)
			if err := s.Inspector(b, g).Inspect(GroupAccount{}); !errors.Is(err, c.err) || len(sent.queries) == 0 {
				t.Errorf("got %v after %q, want %v", err, sent.queries, c.err)
			}
			s.Detach()
			wantPart(t, "replay", strings.Join(s.replay(), ";"), c.replay)
			wantPart(t, "unmovable", s.Unmovable(), c.unmovable)
		})
	}
}

func TestOnlyTheReaderOfALostValueIsRefused(t *testing.T) {
	s := after("DELETE FROM t")
	s.Detach()
	for text, want := range map[string]string{"SELECT 1": "", "SELECT ROW_COUNT()": "ROW_COUNT()", "SELECT @@last_gtid": "last_gtid"} {
		b, _ := server()
		_, missing, err := s.Restorer(b).SupplyValues(statement(s, text))
		wantPart(t, text, missing, want)
		if err != nil {
			t.Error(err)
		}
	}
}

func TestResetKeepsDatabaseAndRole(t *testing.T) {
	s := after("SET ROLE reader", "SET @a=1", "USE other", "CREATE TEMPORARY TABLE t (a INT)")
	s.Prepared.Add(&prepared.Stmt{ID: s.Prepared.NewID()})
	if err := s.RecordReset(nil); err != nil {
		t.Fatal(err)
	}
	if got := s.replay(); !slices.Equal(got, []string{"SET ROLE reader"}) || s.Database() != "other" || s.Unmovable() != "" || s.Prepared.Len() != 0 {
		t.Errorf("replay %q, state %+v", got, s)
	}
}

func TestReplicaSettings(t *testing.T) {
	const zone = "SET time_zone='+01:00'"
	key := after(zone).Settings().Key
	if after(zone, "SET @a=1").Settings().Key != key || after().Settings().Key == key || after(zone, "USE other").Settings().Key == key {
		t.Error("sessions must share a replica's connection exactly if their settings and databases are equal")
	}
	for text, want := range map[string]bool{zone: false, "BEGIN": true, "CALL p()": true, "SET profiling=1": true} {
		if s := after(text); (s.ReadsNeedPrimary() || s.Settings().NeedPrimary) != want {
			t.Errorf("after %s, reads need the primary: %v", text, !want)
		}
	}
}

func TestNextUserGetsNoSavedCount(t *testing.T) {
	s := after()
	s.savedCounts = []string{"3", "7"}
	query, _ := s.SupplyCount(statement(s, "SELECT ROW_COUNT()"))
	wantPart(t, "the same user's query", string(query), "SELECT 7")
	s.Reset()
	if query, _ := s.SupplyCount(statement(s, "SELECT ROW_COUNT()")); query != nil {
		t.Errorf("after COM_CHANGE_USER the proxy sends %q", query)
	}
}

// The pool takes a session whose flags are untold for one that still logs in, and does not check that its client has gone.
func TestFlagsStayTold(t *testing.T) {
	s := New(Config{})
	s.Presume("orders", 0, false)
	b, _ := server()
	s.Attach(b)
	if !s.FlagsTold() {
		t.Error("untold after a first connection that came after the login")
	}
	if err := s.RecordReset(b); err != nil || !s.FlagsTold() {
		t.Errorf("after COM_RESET_CONNECTION: told %t, %v", s.FlagsTold(), err)
	}
}
