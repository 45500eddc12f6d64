package monitor

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/zabbix"
)

func openBuffer(dir string, limit int64) *buffer {
	b := newBuffer(dir, limit, newMetrics(), hclog.NewNullLogger())
	b.load()
	return b
}

func someValues(n int) (values []zabbix.Value) {
	for range n {
		values = append(values, zabbix.Value{ItemID: 7, Clock: 1000, Value: new("1")})
	}
	return values
}

func waiting(b *buffer) (ids []uint64) {
	values, _ := b.peek()
	for _, v := range values {
		ids = append(ids, v.ID)
	}
	return ids
}

func TestBufferSurvivesRestart(t *testing.T) {
	b := openBuffer(t.TempDir(), 1<<20)
	b.add(someValues(7))
	b.add(someValues(2))
	b.acknowledge(7)
	b.acknowledge(7)
	same(t, "sent", reading(t, b.metrics.sent), 7)
	must(t, os.WriteFile(filepath.Join(b.dir, "."+chunk{first: 10, count: 1}.name()+".123"), nil, 0o600))
	b = openBuffer(b.dir, 1<<20)
	b.add(someValues(1))
	same(t, "ids", waiting(b), []uint64{8, 9, 10})
	same(t, "buffered", reading(t, b.metrics.buffered), 3)
	b.acknowledge(10)
	must(t, os.Remove(b.dir)) // fails unless empty
}

func TestFullBufferDropsOldest(t *testing.T) {
	b := openBuffer(t.TempDir(), 2*block)
	for range 4 {
		b.add(someValues(1))
	}
	b.acknowledge(1) // the answer to a report that was in flight
	same(t, "ids", waiting(openBuffer(b.dir, 1<<20)), []uint64{3, 4})
	same(t, "dropped", reading(t, b.metrics.dropped), 2)
}

func TestDamageCostsOneFile(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"empty":   func([]byte) []byte { return nil },
		"cut":     func(b []byte) []byte { return b[:len(b)/2] },
		"flipped": func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
	} {
		b := openBuffer(t.TempDir(), 1<<20)
		for range 3 {
			b.add(someValues(1))
		}
		path := filepath.Join(b.dir, b.chunks[1].name())
		data, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, damage(data), 0o600))
		b = openBuffer(b.dir, 1<<20)
		same(t, name, waiting(b), []uint64{1, 3})
		same(t, name+", read again", waiting(b), []uint64{1, 3})
		same(t, name+", dropped", reading(t, b.metrics.dropped), 1)
	}
}

func TestFullDiskKeepsValuesInMemory(t *testing.T) {
	b := openBuffer(t.TempDir(), 1<<20)
	b.reserve = math.MaxInt64
	b.add(someValues(1))
	b.unsaved += maxUnsaved
	b.add(someValues(5))
	same(t, "dropped when the memory is full too", reading(t, b.metrics.dropped), 5)
	b.reserve = 0
	b.add(someValues(1))
	same(t, "ids", waiting(b), []uint64{1, 2})
	same(t, "ids on disk", waiting(openBuffer(b.dir, 1<<20)), []uint64{2})
}
