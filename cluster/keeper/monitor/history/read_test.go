package history

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// scatter appends each batch an hour after the last, while another node misses it. Catch-up stays off.
func scatter(k []*node, batches ...[]Value) {
	deafen(api.HistoryDigest, k...)
	for i, batch := range batches {
		absent, origin := k[i%3], k[(i+1)%3]
		setClocks(time.Duration(i)*time.Hour, k...)
		absent.stop()
		origin.add(batch...)
		absent.start()
	}
}

func (n *node) pages(req api.HistoryReadRequest) (values []Value, count int) {
	for {
		page := n.read(req)
		equal(n.t, page.Partial, "")
		values, count = append(page.Values, values...), count+1
		if !page.More {
			return values, count
		}
		req.Before = values[0].Time()
	}
}

func TestAnyMajorityReadsEverything(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		want := series(100, 40, 1)
		mixed := slices.Concat(want, want[5:15], []Value{{Item: 0, Clock: 110}, {Item: 2, Clock: 110}})
		rand.New(rand.NewPCG(1, 2)).Shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
		scatter(k, append(slices.Collect(slices.Chunk(mixed, 6)), series(100, 3, 2))...) // the first text of a key stays
		for i, absent := range k {
			absent.stop()
			for _, limit := range []int{0, 1, 7} {
				got, _ := k[(i+1)%3].pages(api.HistoryReadRequest{Item: 1, Limit: limit, Before: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)})
				equal(t, got, want)
			}
			equal(t, k[(i+1)%3].read(api.HistoryReadRequest{Item: 1, From: want[3].Time(), Before: want[9].Time()}).Values, want[3:9])
			absent.start()
		}
	})
}

func TestLargeValuesSpanBlocksAndPages(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 1)
		k[0].add(series(1, 34, 2*api.MaxHistoryText)...)
		got, pages := k[0].pages(api.HistoryReadRequest{Item: 1})
		equal(t, got, series(1, 34, api.MaxHistoryText))
		equal(t, pages, 2)
	})
}

func TestWipedKeeperMakesNoMajority(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		k[2].stop()
		k[0].add(at(1))
		k[0].stop()
		k[1].wipe()
		k[1].start()
		k[2].start()
		eventually(t, k[1].replica.level.Load)
		equal(t, k[1].metric("caught_up"), 0)
		if got := k[2].read(api.HistoryReadRequest{Item: 1}); got.Partial == "" {
			t.Fatalf("%+v claims to be complete", got)
		}
		if _, err := k[2].Cursor(t.Context()); err == nil {
			t.Fatal("the queue would skip the value")
		}
		k[0].start()
		k[1].awaitValues(1)
		k[0].stop()
		k[2].wantAll(at(1))
	})
}

func TestLogPositions(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		line := Value{Item: 1, Clock: 9, Value: "line", Log: &api.HistoryLog{LastLogSize: 500, Source: "app"}}
		rotated := Value{Item: 1, Clock: 10, Log: &api.HistoryLog{LastLogSize: 20, MTime: 3, PositionOnly: true}}
		scatter(k, []Value{line}, []Value{rotated})
		k[1].wantAll(line)
		setClocks(2*DefaultMaxAge, k...)
		for _, n := range k {
			eventually(t, func() bool { return n.replica.usage.Load().Values == 0 })
		}
		got, err := k[1].Positions(t.Context(), []uint64{1, 2})
		must(t, err)
		equal(t, got, map[uint64]api.HistoryLog{1: {LastLogSize: 20, MTime: 3}})
	})
}
