package monitor

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const (
	// maxBatch limits the values of one file and of one report.
	maxBatch = 2000
	// block is the unit in which files take disk space.
	block = 4096
	// diskReserve stays free for the proxy's own state, which a switch must be able to write.
	diskReserve = 64 << 20
	// maxUnsaved limits the bytes that wait in memory while the disk fails.
	maxUnsaved = 4 << 20
)

// chunk is a run of values with consecutive ids.
type chunk struct {
	first, count uint64
	size         int64
	unsaved      []byte // the content, if no file could be written
}

func (c chunk) name() string { return fmt.Sprintf("%020d-%d", c.first, c.count) }

func (c chunk) space() int64 { return (c.size + block - 1) / block * block }

// buffer is the queue of values that the server has not acknowledged. At its limit the buffer drops the oldest values.
type buffer struct {
	dir            string
	limit, reserve int64
	metrics        *metrics

	writing, reading, losing, removing condition

	mu      sync.Mutex
	chunks  []chunk
	next    uint64 // id
	space   int64
	unsaved int
}

func newBuffer(dir string, limit int64, m *metrics, log hclog.Logger) *buffer {
	return &buffer{
		dir: dir, limit: limit, reserve: diskReserve, metrics: m, next: 1,
		writing:  condition{log: log, bad: "cannot write the buffer; new values wait in memory", good: "the buffer is written again"},
		reading:  condition{log: log, bad: "cannot read the buffer", good: "the buffer is readable again"},
		losing:   condition{log: log, bad: "dropping values"},
		removing: condition{log: log, bad: "cannot remove a file of the buffer"},
	}
}

// load finds the files of earlier runs.
func (b *buffer) load() {
	b.mu.Lock()
	defer b.mu.Unlock()
	entries, err := os.ReadDir(b.dir)
	if !errors.Is(err, fs.ErrNotExist) {
		b.reading.set(err)
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".0") { // a crash interrupted durable.Write
			b.remove(entry.Name())
			continue
		}
		c := chunk{size: block}
		if _, err := fmt.Sscanf(entry.Name(), "%d-%d", &c.first, &c.count); err != nil || c.name() != entry.Name() || c.count > maxBatch {
			continue
		}
		if info, err := entry.Info(); err == nil { // otherwise peek reports the fault
			c.size = info.Size()
		}
		b.push(c)
	}
}

// add gives the values their ids and stores them.
func (b *buffer) add(values []zabbix.Value) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for part := range slices.Chunk(values, maxBatch) {
		if err := b.store(part); err != nil {
			b.lose(uint64(len(part)), err)
		}
	}
	for b.space > b.limit {
		b.lose(b.cut(0), errors.New("the buffer is full: restore the Zabbix server, or raise --zabbix-buffer-mib"))
	}
}

func (b *buffer) store(values []zabbix.Value) error {
	for i := range values {
		values[i].ID = b.next + uint64(i)
	}
	body, err := zabbix.Marshal(&zabbix.Message{History: values})
	if err != nil {
		return err
	}
	data := zabbix.Encode(zabbix.Compressed, body)
	c := chunk{first: b.next, count: uint64(len(values)), size: int64(len(data))}
	err = b.write(c.name(), data)
	b.writing.set(err)
	if err != nil {
		if b.unsaved+len(data) > maxUnsaved {
			return err
		}
		c.unsaved = bytes.Clone(data)
	}
	b.push(c)
	return nil
}

func (b *buffer) write(name string, data []byte) error {
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return err
	}
	disk, err := durable.VolumeOf(b.dir)
	if err != nil {
		return err
	}
	if disk.Free < b.reserve {
		return fmt.Errorf("%s has less than %d MiB free", b.dir, b.reserve>>20)
	}
	return durable.Write(filepath.Join(b.dir, name), data, 0o600)
}

// peek returns the oldest values, and whether further values wait.
func (b *buffer) peek() (values []zabbix.Value, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := 0; i < len(b.chunks); {
		c := b.chunks[i]
		if uint64(len(values))+c.count > maxBatch {
			return values, true
		}
		part, err := b.read(c)
		switch {
		case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOMEM): // the file is not at fault
			b.reading.set(err)
			return values, false
		case err != nil:
			b.lose(b.cut(i), fmt.Errorf("read %s: %w", filepath.Join(b.dir, c.name()), err))
		default:
			b.reading.set(nil)
			values = append(values, part...)
			i++
		}
	}
	return values, false
}

func (b *buffer) read(c chunk) (_ []zabbix.Value, err error) {
	data := c.unsaved
	if data == nil {
		if data, err = durable.Read(filepath.Join(b.dir, c.name())); err != nil {
			return nil, err
		}
	}
	frame, err := zabbix.Read(bytes.NewReader(data), zabbix.Limits{MaxSize: maxMessage})
	if err != nil {
		return nil, err
	}
	m, err := zabbix.Parse(frame.Body)
	if err != nil {
		return nil, err
	}
	if len(m.History) == 0 || m.History[0].ID != c.first {
		return nil, durable.ErrDamaged
	}
	return m.History, nil
}

// acknowledge removes the values up to an id, which was the last id of a peek.
func (b *buffer) acknowledge(id uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.chunks) > 0 && b.chunks[0].first <= id {
		b.metrics.sent.Add(float64(b.cut(0)))
	}
}

func (b *buffer) push(c chunk) {
	b.chunks, b.next = append(b.chunks, c), c.first+c.count
	b.space += c.space()
	b.unsaved += len(c.unsaved)
	b.metrics.buffered.Add(float64(c.count))
}

// cut removes a chunk near the front, and returns the number of its values.
func (b *buffer) cut(i int) uint64 {
	c := b.chunks[i]
	copy(b.chunks[1:], b.chunks[:i])
	b.chunks[0] = chunk{}
	b.chunks = b.chunks[1:]
	b.space -= c.space()
	b.unsaved -= len(c.unsaved)
	b.metrics.buffered.Sub(float64(c.count))
	if c.unsaved == nil {
		b.remove(c.name())
	}
	return c.count
}

func (b *buffer) remove(name string) {
	if err := os.Remove(filepath.Join(b.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.removing.set(err)
	}
}

func (b *buffer) lose(count uint64, cause error) {
	b.metrics.dropped.Add(float64(count))
	b.losing.set(cause)
}
