package replay

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

func query(text string) *state.Statement {
	return &state.Statement{
		Cmd:  &frontend.Command{Data: append([]byte{packet.ComQuery}, text...), Complete: true},
		Info: sqltext.Mode{}.Classify([]byte(text), false, nil),
	}
}

func TestJudge(t *testing.T) {
	c := &Catalog{databases: map[object][]uint32{
		{lastsIfWritten, checksum("flat")}:  {checksum("shop")},
		{lastsIfWritten, checksum("log")}:   {checksum("1other")},
		{lastsIfWritten, notASCII}:          {checksum("shop")},
		{lastsIfWritten, checksum("mysql")}: {anyDatabase},
	}}
	for text, lasts := range map[string]bool{
		"UPDATE t SET a='flat; COMMIT' -- flat": false, "SELECT * FROM flat FOR UPDATE": false, "DELETE FROM log": false,
		"SET @a=1, time_zone='+01:00'": false, "ROLLBACK TO s": false, "DO 1; DO 2": false,

		"DELETE FROM `FLAT`": true, `DELETE FROM "flat"`: true, "DELETE FROM /*!50000flat*/": true, "DELETE FROM 1other.log": true,
		"USE 1other; DELETE FROM log": true, "DELETE FROM b\xfccher": true, "DELETE FROM mysql.db": true, "WITH w AS (SELECT 1) DELETE FROM flat": true,
		"DO 1; COMMIT": true, "DO 1; BEGIN": true, "ROLLBACK; DELETE FROM t": true, "/*!99999 SELECT*/ COMMIT": true, "BEGIN NOT ATOMIC COMMIT; END": true,
		"SET @@autocommit=1": true, "SET @@global.x=1": true, "SET PASSWORD='secret'": true, "SET STATEMENT a=1 FOR DROP TABLE t": true,
		"SELECT 1 INTO OUTFILE 'secret'": true, "ANALYZE TABLE t": true, "START SLAVE": true, "secret": true,
	} {
		why := NewShared().NewJournal().Judge(query(text), "shop", c)
		if (why != nil) != lasts || lasts && strings.Contains(strings.ToLower(why.Why), "secret") {
			t.Errorf("%s: %v", text, why)
		}
	}
}

func TestJournalsShareOneBound(t *testing.T) {
	shared := NewShared()
	shared.MaxTotal = 2500
	var journals []*Journal
	for range 3 {
		j := shared.NewJournal()
		j.Started = true
		j.add(query("DO 1"), 1000)
		journals = append(journals, j)
	}
	if !journals[1].Replayable() || journals[2].Refusal() != errNoMemory || shared.Bytes() != 2000 {
		t.Errorf("refusals %v and %v, with %d bytes", journals[1].Refusal(), journals[2].Refusal(), shared.Bytes())
	}
	for _, j := range journals {
		j.Clear()
	}
	if shared.Bytes() != 0 {
		t.Errorf("%d bytes are left", shared.Bytes())
	}
}

func TestNewWorkYieldsForABoundedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared, g := NewShared(), new(gate.Gate)
		waits := func(g *gate.Gate, generation uint64, want time.Duration) {
			t.Helper()
			began := time.Now()
			shared.Yield(t.Context(), g, gate.Primary{Address: "a:1", Generation: generation})
			if time.Since(began) != want {
				t.Errorf("waited %v, want %v", time.Since(began), want)
			}
		}
		round := shared.Join(g)
		waits(new(gate.Gate), 1, 0)
		waits(g, 1, headStart)
		waits(g, 1, 0)
		time.AfterFunc(time.Millisecond, round.Leave)
		waits(g, 2, time.Millisecond)
		waits(g, 3, 0)
	})
}

func TestDigestLeavesOutWhatDependsOnTheServer(t *testing.T) {
	of := func(status uint16, info string) Answer {
		var tap Tap
		tap.Begin(packet.ComQuery, false, nil)
		tap.digest(packet.AppendOKSaying(nil, status, info), true)
		return tap.Answer()
	}
	const noIndexUsed, wasSlow = 0x20, 0x800
	first := of(packet.StatusInTrans, "Rows matched: 1")
	if !first.Same(of(packet.StatusInTrans|packet.StatusStateChanged|noIndexUsed|wasSlow, "Gefunden: 1")) {
		t.Error("a plan or a language changes the digest")
	}
	if first.Same(of(0, "Rows matched: 1")) || first.Same(of(packet.StatusInTrans, "Rows matched: 2")) {
		t.Error("the digest misses the end of the transaction, or a count")
	}
}
