package mysql

import (
	"context"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
)

// opening fails and cuts each statement that travels with a single write.
func (r outcomeRig) opening() {
	const off, begin, on = "autocommit=0", "START TRANSACTION", "autocommit=(ROW"
	refuse := func(text string) linkFault { return linkFault{text: text, kind: refuseCommand} }
	lostWrite := linkFault{text: pay, kind: dropAnswer}
	const syntax, unknown = 1064, packet.CodeOutcomeUnknown
	for name, tt := range map[string]struct {
		faults   []linkFault
		code     uint16
		rows     int
		verdicts string
	}{
		"cut at autocommit=0":               {[]linkFault{{text: off, kind: dropAnswer}}, 0, 1, "0 0 0"},
		"cut at START":                      {[]linkFault{{text: begin, kind: dropAnswer}}, 0, 1, "0 0 0"},
		"cut after COMMIT":                  {[]linkFault{{text: on, kind: dropCommand}}, 0, 1, "0 0 0"},
		"no autocommit=0, cut at the write": {[]linkFault{refuse(off), lostWrite}, 0, 1, "0 0 0"},
		"no autocommit=0, cut at COMMIT":    {[]linkFault{refuse(off), lostOK}, 0, 1, "1 0 0"},
		"no START, cut at the write":        {[]linkFault{refuse(begin), lostWrite}, 0, 1, "0 0 0"},
		"no START, cut at COMMIT":           {[]linkFault{refuse(begin), lostOK}, 0, 1, "1 0 0"},
		"neither":                           {[]linkFault{refuse(off), refuse(begin)}, 0, 1, "0 0 0"},
		"neither, cut at the write":         {[]linkFault{refuse(off), refuse(begin), lostWrite}, unknown, 1, "0 0 0"},
		"no autocommit=0, cut at START":     {[]linkFault{refuse(off), {text: begin, kind: dropAnswer}}, 0, 1, "0 0 0"},
		"no marker":                         {[]linkFault{refuse(markText)}, 0, 1, "0 0 0"},
		"no marker, cut at the write":       {[]linkFault{refuse(markText), lostWrite}, 0, 1, "0 0 0"},
		"no marker, cut at COMMIT":          {[]linkFault{refuse(markText), lostOK}, unknown, 1, "0 0 0"},
		"nothing at all":                    {[]linkFault{refuse(off), refuse(begin), refuse(markText), refuse(pay)}, syntax, 0, "0 0 0"},
		"no write":                          {[]linkFault{refuse(pay)}, syntax, 0, "0 0 0"},
		"no COMMIT":                         {[]linkFault{refuse("COMMIT")}, syntax, 0, "0 0 0"},
		"no autocommit=1 at first":          {[]linkFault{refuse(on)}, 0, 1, "0 0 0"},
		"no autocommit=1":                   {[]linkFault{refuse(on), refuse("autocommit=1")}, 0, 1, "0 0 0"},
	} {
		r.run(name, func(t *testing.T, r outcomeRig) {
			r.want(r.last(pay, tt.faults...), tt.code, tt.rows, tt.verdicts)
			if tt.code != unknown {
				r.wantAutocommit()
			}
		})
	}
	r.run("a server that has accepted an opening refuses the next, and the answers are lost", func(t *testing.T, r outcomeRig) {
		r.want(r.last(pay), 0, 1, "0 0 0")
		r.want(r.last(pay, linkFault{text: off, kind: refuseUnseen}, linkFault{text: begin, kind: refuseUnseen}), 0, 2, "0 0 0")
	})
	r.run("a KILL QUERY during the opening ends the write", func(t *testing.T, r outcomeRig) {
		killer := raw(t, r.addr, markingCaps)
		kill := func() { killer.must(fmt.Sprint("KILL QUERY ", r.c.id)) }
		r.want(r.last(pay, linkFault{off, delayCommand, kill}), packet.CodeQueryInterrupted, 0, "0 0 0")
		r.wantAutocommit()
		r.want(r.last(pay, linkFault{off, dropAnswer, kill}), packet.CodeQueryInterrupted, 0, "0 0 0")
		r.wantAutocommit()
	})
	r.run("a deadlock at the marker lets no write commit alone", func(t *testing.T, r outcomeRig) {
		rival, table := raw(t, r.a.addr, markingCaps), markers.Table(testUser)
		rival.play([]string{"BEGIN", pay + ",(2),(3)", "SELECT COUNT(*) FROM " + table + " LOCK IN SHARE MODE"}, nil)
		r.link.play(lostWrite)
		r.c.send(packet.ComQuery, []byte(pay)...)
		r.awaitThread("INFO LIKE 'UPDATE%' AND STATE='updating'")
		rival.must("UPDATE " + table + " SET bars=bars+1")
		rival.must("ROLLBACK")
		r.want(r.c.result(), 0, 1, "0 0 0")
	})
	r.run("a KILL QUERY that hits the marker ends the write", func(t *testing.T, r outcomeRig) {
		rival := raw(t, r.a.addr, markingCaps)
		rival.play([]string{"BEGIN", "SELECT COUNT(*) FROM " + markers.Table(testUser) + " FOR UPDATE"}, nil)
		defer rival.must("ROLLBACK")
		killer := raw(t, r.addr, markingCaps)
		for _, write := range []string{pay, "INSERT paid (n) VALUES (SLEEP(600))"} {
			r.c.send(packet.ComQuery, []byte(write)...)
			r.awaitThread("INFO LIKE 'UPDATE%' AND STATE='updating'")
			killer.must(fmt.Sprint("KILL QUERY ", r.c.id))
			r.want(r.c.result(), packet.CodeQueryInterrupted, 0, "0 0 0")
			r.wantAutocommit()
		}
	})
	r.run("a repeated KILL QUERY comes before the write has begun", func(t *testing.T, r outcomeRig) {
		rival := raw(t, r.a.addr, markingCaps)
		rival.play([]string{"BEGIN", "SELECT COUNT(*) FROM " + markers.Table(testUser) + " FOR UPDATE"}, nil)
		defer rival.must("ROLLBACK")
		const write = "INSERT paid (n) VALUES (SLEEP(600))"
		held, release := context.WithCancel(t.Context())
		defer release()
		r.link.play(linkFault{write, delayCommand, func() { <-held.Done() }})
		kills := func() (n int) {
			if err := r.a.root.QueryRow("SHOW GLOBAL STATUS LIKE 'Com_kill'").Scan(new(string), &n); err != nil {
				t.Fatal(err)
			}
			return n
		}
		before := kills()
		r.c.send(packet.ComQuery, []byte(write)...)
		r.awaitThread("INFO LIKE 'UPDATE%' AND STATE='updating'")
		raw(t, r.addr, markingCaps).must(fmt.Sprint("KILL QUERY ", r.c.id))
		eventually(t, "the proxy repeats the KILL", func() bool { return kills() >= before+2 })
		release()
		r.want(r.c.result(), packet.CodeQueryInterrupted, 0, "0 0 0")
		r.wantAutocommit()
	})
}

func (r outcomeRig) wantAutocommit() {
	r.t.Helper()
	if status := r.c.must("DO 0").ok.Status; status&(packet.StatusAutocommit|packet.StatusInTrans) != packet.StatusAutocommit {
		r.t.Errorf("the session goes on with status %#x", status)
	}
}
