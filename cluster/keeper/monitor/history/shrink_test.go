package history

import (
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFileShrinksToALoweredLimit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		size := func() int64 {
			info, err := os.Stat(n.replica.path())
			must(t, err)
			return info.Size()
		}
		last := 0
		for ; n.replica.usage.Load().size < MinBytes*3/2; last += 10 {
			n.add(series(last, 10, 19000)...)
		}
		n.stop()
		before := n.replica.usage.Load().fileState
		must(t, os.WriteFile(n.replica.path()+copySuffix, []byte("half a copy"), 0o600))
		n.config.MaxBytes = MinBytes
		n.start()
		eventually(t, func() bool { return size() <= MinBytes })
		equal(t, int(n.read(api.HistoryReadRequest{Item: 1, Limit: 1}).Values[0].Clock), last-1)
		if after := n.replica.usage.Load(); after.Created != before.Created || !after.Complete || after.Values < before.Values/2 {
			t.Errorf("%+v became %+v", before, after)
		}
		n.add(at(last))
		n.stop()
		n.start()
		equal(t, int(n.read(api.HistoryReadRequest{Item: 1, Limit: 1}).Values[0].Clock), last)
	})
}

func TestDamagedFileGoesWhenItsValuesExpire(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		gone := func(suffix string) bool {
			_, err := os.Stat(n.replica.path() + suffix)
			return os.IsNotExist(err)
		}
		for _, suffix := range []string{damagedSuffix, copySuffix} {
			must(t, os.WriteFile(n.replica.path()+suffix, nil, 0o600))
		}
		eventually(t, func() bool { return gone(copySuffix) })
		equal(t, gone(damagedSuffix), false)
		setClocks(DefaultMaxAge+time.Hour, n)
		eventually(t, func() bool { return gone(damagedSuffix) })
	})
}
