package history

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// drain moves the saved cursor until it has passed count values.
func (n *node) drain(count int) (values []Value) {
	for len(values) < count {
		cursor, err := n.Cursor(n.t.Context())
		must(n.t, err)
		batch, err := n.Next(n.t.Context(), cursor)
		must(n.t, err)
		equal(n.t, batch.Lost, false)
		must(n.t, n.SaveCursor(n.t.Context(), batch.Next))
		values = append(values, batch.Values...)
	}
	return values
}

func TestQueueContinuesOnAnyKeeper(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		want := series(1, 18, 50_000)
		scatter(k, slices.Collect(slices.Chunk(want, 2))...)
		var got []Value
		for i := 0; len(got) < len(want); i++ {
			k[i%3].stop()
			got = append(got, k[(i+1)%3].drain(1)...)
			k[i%3].start()
		}
		equal(t, got, want)
	})
}

func TestSlowClockCannotAppendBehindTheCursor(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		deafen(api.HistoryDigest, k...)
		deafen(api.HistoryPut, k[2])
		k[0].add(at(1))
		equal(t, k[0].drain(1), []Value{at(1)})
		for _, n := range k {
			n.stop()
			n.start()
		}
		setClocks(-time.Hour, k...)
		k[2].add(at(2))
		k[0].add(at(3))
		equal(t, slices.Contains(k[1].drain(1), at(2)), true)
	})
}
