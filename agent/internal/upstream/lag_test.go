package upstream

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

func TestLagOfALongBacklog(t *testing.T) {
	const seconds = 20 * maxPending
	at := func(n int64) gtid.Set { return gtid.PositionOf(gtid.ID{Server: 1, Seq: uint64(n)}) }
	var l lag
	for n := int64(1); n <= seconds; n++ {
		l.add(time.Unix(n, 0), at(n))
	}
	now := time.Unix(seconds, 0)
	if l.ms(now) != -1 || len(l.pending) > maxPending {
		t.Fatalf("the lag is %d before any position was reached, with %d readings", l.ms(now), len(l.pending))
	}
	for n := int64(1); n <= seconds; n++ {
		l.reach(at(n))
		if over := l.ms(now)/1000 - (seconds - n); over < 0 || over > seconds/100 {
			t.Fatalf("at %d the lag is off by %d s", n, over)
		}
	}
	if got := l.ms(now.Add(time.Second)); got != 1000 {
		t.Errorf("after a silent second the lag is %d", got)
	}
}
