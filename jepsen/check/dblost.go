package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/gtid"
)

// DBFinal is what one server has after the run.
type DBFinal struct {
	Name string
	// Rows counts the rows by write id and part (1 to Parts).
	Rows map[int64]map[int]int
	// State is the last transaction of each server in its binary log (@@gtid_binlog_state).
	State []GTID
	// Executed takes the place of State on MySQL (@@gtid_executed).
	Executed gtid.Set
}

// NoLostWrite checks I5 on the final primary and the servers that caught up with it.
//
//   - Every server has each acknowledged write exactly once, with all parts and its GTID.
//   - No server has a failed write, or a row that no client wrote.
//   - A write in doubt is complete on all servers, or absent from all.
func NoLostWrite(writes []DBWrite, finals []DBFinal) Verdict {
	f := newFinding()
	acked, gtids := acknowledged(f, writes)
	byID := make(map[int64]DBWrite, len(writes))
	for _, w := range writes {
		byID[w.ID] = w
	}
	recovered := make(map[int64]int) // by write in doubt: servers that have it
	for _, final := range finals {
		lostGTIDs(f, final, acked, gtids)
		var lost, undone, doubled, partial, alien []string
		for _, w := range writes {
			parts := final.Rows[w.ID]
			there, most := 0, 0
			for part, n := range parts {
				most = max(most, n)
				if part >= 1 && part <= w.Parts {
					there++
				}
			}
			switch {
			case w.Outcome == OK && there < w.Parts:
				lost = append(lost, fmt.Sprintf("%d (%s by %s at %v, %d of %d rows)", w.ID, w.GTID, w.Proxy, w.Return, there, w.Parts))
			case w.Outcome == Failed && there > 0:
				undone = append(undone, fmt.Sprintf("%d (by %s: %s)", w.ID, w.Proxy, w.Error))
			case w.Outcome == Unknown && there > 0 && there < w.Parts:
				partial = append(partial, fmt.Sprint(w.ID))
			case w.Outcome == Unknown && there > 0:
				recovered[w.ID]++
			}
			if most > 1 {
				doubled = append(doubled, fmt.Sprint(w.ID))
			}
			if there < len(parts) {
				alien = append(alien, fmt.Sprintf("part of %d", w.ID))
			}
		}
		for id := range final.Rows {
			if _, ok := byID[id]; !ok {
				alien = append(alien, fmt.Sprint(id))
			}
		}
		report := func(what string, ids []string) {
			if len(ids) > 0 {
				slices.Sort(ids)
				f.problem("%s: %d %s: %s", final.Name, len(ids), what, few(ids))
			}
		}
		report("acknowledged writes are lost", lost)
		report("writes are there that were refused", undone)
		report("writes in doubt are there in part", partial)
		report("writes were done twice", doubled)
		report("rows that nobody wrote", alien)
	}
	var differ []string
	for id, n := range recovered {
		if n != len(finals) {
			differ = append(differ, fmt.Sprintf("%d (on %d of %d)", id, n, len(finals)))
		}
	}
	if len(differ) > 0 {
		slices.Sort(differ)
		f.problem("%d writes in doubt are not on all servers: %s", len(differ), few(differ))
	}
	f.stat("recovered", len(recovered))
	f.stat("servers", len(finals))
	switch {
	case len(finals) < 2:
		f.undecided("only %d servers were read, want the primary and one more at least", len(finals))
	case len(acked) == 0:
		f.undecided("no write was acknowledged with its GTID")
	}
	return f.verdict()
}

// lostGTIDs reports the acknowledged GTIDs that the server's binary log lacks.
func lostGTIDs(f *finding, final DBFinal, acked []DBWrite, gtids []commit) {
	type source struct{ domain, server uint32 }
	last := make(map[source]uint64)
	for _, g := range final.State {
		last[source{g.Domain, g.Server}] = g.Seq
	}
	var lost []string
	for i, c := range gtids {
		if g := c.mariaDB; g.Seq > last[source{g.Domain, g.Server}] || !final.Executed.Covers(c.mysql) {
			lost = append(lost, fmt.Sprintf("%v (write %d by %s)", acked[i].GTID, acked[i].ID, acked[i].Proxy))
		}
	}
	if len(lost) > 0 {
		f.problem("%s: %d acknowledged transactions are not in its binary log (%s): %s", final.Name, len(lost), joinGTIDs(final.State)+final.Executed.String(), few(lost))
	}
}

func joinGTIDs(list []GTID) string {
	texts := make([]string, 0, len(list))
	for _, g := range list {
		texts = append(texts, g.String())
	}
	return strings.Join(texts, ",")
}
