package restore

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestBeforeGTID(t *testing.T) {
	w, lost := begin(t)
	w.segment(1, lost, 0)
	l := w.write(lost[:7], 2, 3)
	w.segment(2, l, 4)
	w.mark(2, l)
	w.backup("b", l[:9])
	for i := 2; i < 9; i++ {
		w.replays(Target{Before: l[i].GTID}, "a", l[2:i])
	}
	w.replays(Target{Before: l[9].GTID}, "b", nil)
	w.replays(Target{Before: lost[9].GTID}, "a", lost[2:9])
	w.refuses(Target{Before: l[1].GTID}, ErrNoBackup, "0-1-2")
	w.refuses(Target{Before: mysql.GTID{Server: 2, Seq: 11}}, ErrNotReached, "no such transaction: 0-2-11")
	w.refuses(Target{Before: mysql.GTID{Server: 2, Seq: 5}}, ErrNotReached, "no such transaction: 0-2-5")
}

func TestBeforeGTIDWithDomains(t *testing.T) {
	w, l := begin(t)
	for i := range 8 {
		w.domain = uint32(i % 3)
		l = w.write(l, 1, 1)
	}
	// The replica has a write of its own, and commits two domains in another order.
	w.domain = 9
	w.segment(2, slices.Concat(w.write(l[:13], 2, 1), log{l[14], l[13]}, l[15:]), 5)
	own := w.segment(1, l, 0)
	w.mark(1, l)
	for i := 2; i < len(l); i++ {
		w.replays(Target{Before: l[i].GTID}, "a", l[2:i])
	}
	w.segment(1, l[:12], 0)
	w.put(own+".zst", []byte("damaged"))
	w.replays(Target{Before: l[16].GTID}, "a", slices.Concat(l[2:13], log{l[14], l[13], l[15]}))
}
