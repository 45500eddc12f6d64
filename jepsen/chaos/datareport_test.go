package chaos

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
)

// TestOneClientsWait: a stuck client shows in the report, although the others write again soon.
func TestOneClientsWait(t *testing.T) {
	const ms = time.Millisecond
	var writes []check.DBWrite
	for client := range dataWriters {
		for at := 100 * ms; at < 4000*ms; at += 100 * ms {
			w := check.DBWrite{Client: client, Return: at, Outcome: check.OK}
			if at > 1000*ms && at < 1300*ms || client == 3 && at > 1000*ms && at < 1900*ms || client == 5 && at > 2500*ms {
				w.Outcome = check.Failed
			}
			writes = append(writes, w)
		}
	}
	l := LossReport{Losses: []LossSteps{{AckedMS: 300, lost: 1000 * ms, until: 2000 * ms}, {AckedMS: 100, lost: 2500 * ms, until: 3700 * ms}}}
	l.summarize(writes)
	if l.P50MS != 100 || l.MostMS != 300 || l.WaitP50MS != 900 || l.WaitMostMS != 1200 {
		t.Errorf("%+v", l)
	}
}
