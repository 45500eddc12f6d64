package replication

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// TestAckCheck: a replica that receives asks nothing; one that does not asks soon, then ever
// more seldom, at most once at a time and once in a second.
func TestAckCheck(t *testing.T) {
	var o ackCheck
	start := time.Now()
	at := func(ms int, gtid string, want bool) {
		t.Helper()
		r := &mysql.Replication{SourceHost: "db2", SourcePort: 3306, GtidIOPos: gtid}
		if got := o.due(r, start.Add(time.Duration(ms)*time.Millisecond)); got != want {
			t.Errorf("after %d ms at %s: due %v", ms, gtid, got)
		}
	}
	done := func() { o.running.Store(false) }
	at(0, "0-1-1", false)
	at(300, "0-1-2", false)
	at(500, "0-1-2", false)
	at(600, "0-1-2", true) // 300 ms
	at(1700, "0-1-2", false)
	done()
	at(1700, "0-1-2", true)
	done()
	at(2900, "0-1-2", false) // 2 × 1.4 s
	at(3200, "0-1-2", true)
	done()
	at(3300, "0-1-3", false)
	at(3700, "0-1-3", false) // 1 s apart
	at(4200, "0-1-3", true)
	done()
	at(3_600_000, "0-1-3", true)
	done()
	at(3_629_000, "0-1-3", false)
	at(3_631_000, "0-1-3", true)
}

func TestASlowScanGetsMoreTime(t *testing.T) {
	var o ackCheck
	for _, seconds := range []time.Duration{30, 60, 120, 240, 480, 480} {
		o.ended(mysql.Acknowledged{Waiting: 1}, true)
		if o.timeout() != seconds*time.Second {
			t.Errorf("the timeout is %v, want %d s", o.timeout(), seconds)
		}
	}
	o.ended(mysql.Acknowledged{}, true)
	if o.timeout() != owedTimeout {
		t.Errorf("a source that answers nothing gets %v", o.timeout())
	}
}
