package history

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestCatchUpFillsHoles(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		scatter(k, slices.Collect(slices.Chunk(series(1, 12, 1), 1))...)
		for _, n := range k {
			n.deafTo.Clear()
		}
		for _, n := range k {
			n.awaitValues(12)
		}
	})
}

func TestEveryKeeperCanBeReplacedInTurn(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		values := series(1, 30, 20_000)
		k[0].add(values...)
		must(t, k[0].SaveCursor(t.Context(), 5))
		for _, n := range k {
			n.wipe()
			n.start()
			n.awaitValues(30)
			if copied := n.metric("copied_bytes_total"); copied < 600_000 || copied > 610_000 {
				t.Errorf("copied %v bytes", copied)
			}
		}
		k[1].wantAll(values...)
		cursor, err := k[1].Cursor(t.Context())
		must(t, err)
		equal(t, cursor, 5)
	})
}
