package history

import (
	"bytes"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestDamagedFileIsRebuilt(t *testing.T) {
	roots := 2 * os.Getpagesize()
	for name, c := range map[string]struct {
		running bool
		damage  func([]byte) []byte
	}{
		"not bbolt":         {false, func([]byte) []byte { return []byte("text") }},
		"truncated":         {false, func(b []byte) []byte { return b[:roots] }},
		"zeroed pages":      {false, func(b []byte) []byte { clear(b[roots:]); return b }},
		"one bad root":      {false, func(b []byte) []byte { clear(b[roots/2 : roots]); return b }},
		"changed value":     {false, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("v12345"), []byte("v12346")) }},
		"emptied when open": {true, func([]byte) []byte { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				k := startNodes(t, 2)
				n, path := k[0], k[0].replica.path()
				n.add(at(12345))
				if !c.running {
					n.stop()
				}
				data, err := os.ReadFile(path)
				must(t, err)
				must(t, os.WriteFile(path, c.damage(data), 0o600))
				if !c.running {
					n.start()
				}
				equal(t, n.read(api.HistoryReadRequest{Item: 1}).Values, []Value{at(12345)})
				n.awaitValues(1)
				equal(t, n.metric("damaged_total"), 1)
				_, err = os.Stat(path + damagedSuffix)
				must(t, err)
			})
		})
	}
}

func TestFileThatCannotBeOpenedIsTriedAgain(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		n.wipe()
		must(t, os.Mkdir(n.replica.path(), 0o700))
		n.start()
		n.wantRefusal(ErrFull)
		must(t, os.Remove(n.replica.path()))
		n.add(at(1))
		equal(t, n.metric("damaged_total"), 0)
	})
}

func TestWithoutADirectory(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		n.stop()
		n.config.Dir = ""
		n.start()
		n.add(at(1))
		n.wantAll(at(1))
	})
}

func TestSizeLimit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 2)
		n := k[0]
		n.stop()
		n.config.MaxBytes = MinBytes
		n.start()
		const batches = 55
		for i := range batches {
			n.add(series(10*i, 10, 100+i*7919%19000)...)
		}
		if size := n.metric("file_bytes"); size > MinBytes || size < MinBytes/2 {
			t.Errorf("the file has %v bytes", size)
		}
		equal(t, n.read(api.HistoryReadRequest{Item: 1, Limit: 1}).Values[0].Clock, 10*batches-1)
		n.stop()
		n.start()
		eventually(t, n.replica.caughtUp)
		equal(t, n.metric("copied_bytes_total"), 0) // from the larger file of the other keeper
		batch, err := n.Next(t.Context(), 1)
		must(t, err)
		equal(t, batch.Lost, true)
	})
}

func TestFreePagesStayFreeOverARestart(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		n.add(at(1))
		n.stop()
		before := *n.replica.usage.Load()
		n.start()
		n.awaitValues(1)
		equal(t, *n.replica.usage.Load(), before)
	})
}

func TestAgeLimit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		n.add(at(1))
		setClocks(2*time.Hour, n)
		n.add(at(2))
		n.skew.Store(int64(DefaultMaxAge + time.Hour))
		n.awaitValues(1)
		n.wantAll(at(2))
	})
}

func TestOneWrongClockChangesNothing(t *testing.T) {
	for name, skew := range map[string]time.Duration{"ahead": 10 * DefaultMaxAge, "behind": -DefaultMaxAge / 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				k := startNodes(t, 3)
				k[2].skew.Store(int64(skew))
				k[2].add(at(1))
				k[2].stop()
				k[2].start()
				k[2].add(at(2))
				for _, n := range k {
					n.awaitValues(2)
					u := n.replica.usage.Load()
					if u.Dropped != 0 || time.Since(Cursor(u.Oldest).Time()) > time.Hour || time.Until(Cursor(u.Newest).Time()) > time.Hour {
						t.Errorf("%+v", u.fileState)
					}
				}
				batch, err := k[2].Next(t.Context(), 0)
				must(t, err)
				equal(t, batch.Skew.Round(time.Hour), -skew)
			})
		})
	}
}

func TestUnusedHistoryHasNoFile(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := newNodes(t, 2)
		var used atomic.Bool
		var polls atomic.Int64
		for _, n := range k {
			n.config.Used = func() bool { polls.Add(1); return used.Load() }
		}
		k[0].start()
		k[1].start()
		eventually(t, func() bool { return polls.Load() > 20 })
		for i, status := range k[0].Status(t.Context()).Keepers {
			_, err := os.Stat(k[i].replica.path())
			equal(t, os.IsNotExist(err), true)
			equal(t, status.CaughtUp, true)
		}
		used.Store(true)
		k[0].awaitValues(0)
		k[1].awaitValues(0)
	})
}

func TestHangingDiskStopsNoShutdown(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		n.stop()
		n.config.closing = time.Millisecond
		n.start()
		n.add(at(1))
		n.hang()
		go n.stop()
		eventually(t, func() bool { return n.serving.Load() == nil })
	})
}
