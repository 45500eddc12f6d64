package standby

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestWhenAChannelIsBroken(t *testing.T) {
	failure := func(thread string, errno uint, text string) error {
		return &mysql.ReplicationError{Thread: thread, Errno: errno, Text: text}
	}
	purged, account := failure("io", 1236, "purged"), failure("sql", 1396, "CREATE USER zero_repl")
	const never = 60
	for name, test := range map[string]struct {
		inTurn []error // one each second
		want   int     // seconds
	}{
		"purged logs":              {[]error{purged}, 5},
		"and a dead address":       {[]error{purged, errSilent}, 6},
		"a stopped applier":        {[]error{failure("sql", 1950, "out of order")}, 5},
		"a source that is behind":  {[]error{failure("io", 1236, "not in the master's binlog")}, 15},
		"a refused login":          {[]error{failure("io", 1045, "denied")}, 15},
		"one repair after another": {[]error{account, failure("sql", 1396, "DROP USER zero_repl")}, 15},
		"a repaired account":       {[]error{account, account, account, nil}, never},
		"a silent source":          {[]error{errSilent}, never},
	} {
		var p problem
		second := 0
		for ; second < never; second++ {
			p = p.after(test.inTurn[second%len(test.inTurn)], time.Unix(int64(second), 0))
			if p.broken {
				break
			}
		}
		if second != test.want {
			t.Errorf("%s: broken after %d s, want %d", name, second, test.want)
		}
	}
	if fatalAfter <= pauses.Max {
		t.Error("an error can be fatal before any new attempt")
	}
}
