package history

import (
	"bytes"
	"os"
	"testing"
	"time"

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
		"changed value":     {false, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("v12345"), []byte("v12346")) }},
		"emptied when open": {true, func([]byte) []byte { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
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
	}
}

func TestFileThatCannotBeOpenedIsTriedAgain(t *testing.T) {
	n := startNodes(t, 1)[0]
	n.wipe()
	must(t, os.Mkdir(n.replica.path(), 0o700))
	n.start()
	n.wantRefusal(ErrFull)
	must(t, os.Remove(n.replica.path()))
	n.add(at(1))
	equal(t, n.metric("damaged_total"), 0)
}

func TestWithoutADirectory(t *testing.T) {
	n := startNodes(t, 1)[0]
	n.stop()
	n.config.Dir = ""
	n.start()
	n.add(at(1))
	n.wantAll(at(1))
}

func TestSizeLimit(t *testing.T) {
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
}

func TestAgeLimit(t *testing.T) {
	n := startNodes(t, 1)[0]
	n.add(at(1))
	n.skew.Store(int64(2 * time.Hour))
	n.add(at(2))
	n.skew.Store(int64(DefaultMaxAge + time.Hour))
	n.awaitValues(1)
	n.wantAll(at(2))
}

func TestOneWrongClockLosesNothing(t *testing.T) {
	k := startNodes(t, 3)
	k[0].add(at(1))
	k[2].awaitValues(1)
	k[2].skew.Store(int64(10 * DefaultMaxAge))
	k[2].awaitValues(0)
	k[0].add(at(2))
	k[2].skew.Store(0)
	k[2].awaitValues(2)
}
