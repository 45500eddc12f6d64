package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"math"

	"github.com/zerokeeper/zero/fsm/codec"
)

// readBuffer is how much of a snapshot is read at once, in bytes. Rows that fit
// are decoded in place.
const readBuffer = 64 << 10

// ErrOlder is returned for a snapshot older than the machine's state.
var ErrOlder = errors.New("fsm: the snapshot is older than the state")

// Restore replaces the state with a snapshot, unless the snapshot is older. The state changes only
// after the whole snapshot is read and its checksum matches.
func (m *Machine) Restore(r io.Reader) error {
	state, err := ReadSnapshot(r)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := m.State().Index(); state.index < now {
		return fmt.Errorf("%w: it ends at %d, and the state is that of %d", ErrOlder, state.index, now)
	}
	m.now = state.database
	m.publish(state.index, state.term)
	return nil
}

// ReadSnapshot reads a snapshot without a machine. It bounds the size of rows, and reads no bytes
// after the snapshot.
func ReadSnapshot(r io.Reader) (*State, error) {
	t := newDatabase().begin(0, 0)
	defer t.Abort()
	meta, err := readRows(r, func(table table, row any) error {
		if s, ok := row.(*Section); ok {
			t.sections.put(s)
			return nil
		}
		return t.insert(table.name, row)
	})
	if err != nil {
		return nil, err
	}
	return &State{database: t.commit(), index: meta.Index, term: meta.Term}, nil
}

// SnapshotInfo identifies a snapshot's cluster and log position.
type SnapshotInfo struct {
	Index     uint64 // of the last command
	Term      uint64 // of that command's entry
	ClusterID string // empty before InitCluster
}

// CheckSnapshot validates like [ReadSnapshot], but keeps no rows. It is much faster and needs
// memory for one row.
func CheckSnapshot(r io.Reader) (SnapshotInfo, error) {
	var info SnapshotInfo
	head, err := readRows(r, func(_ table, row any) error {
		if m, ok := row.(*meta); ok {
			info.ClusterID = m.ClusterID
		}
		return nil
	})
	if err != nil {
		return SnapshotInfo{}, err
	}
	info.Index, info.Term = head.Index, head.Term
	return info, nil
}

// readRows passes each row of a snapshot to visit, in order. After an error the caller must discard
// the rows.
func readRows(r io.Reader, visit func(table, any) error) (snapshotMeta, error) {
	head := make([]byte, snapshotHeader)
	_, err := io.ReadFull(r, head)
	if err != nil || string(head[:len(snapshotMagic)]) != snapshotMagic || head[len(snapshotMagic)] != snapshotFormat {
		return snapshotMeta{}, fmt.Errorf("%w: no snapshot of format %d (%v)", ErrSnapshot, snapshotFormat, err)
	}
	in := newReader(r, head)
	var sm snapshotMeta
	in.row(&sm)
	err = in.tables(visit)
	newer := err
	if errors.Is(err, ErrUnknownCommand) { // newer or damaged: the checksum decides
		_, err = io.Copy(io.Discard, in.r)
	}
	if err != nil {
		return sm, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	trailer := make([]byte, crc32.Size)
	if _, err := io.ReadFull(r, trailer); err != nil || binary.LittleEndian.Uint32(trailer) != in.sum.Sum32() {
		return sm, fmt.Errorf("%w: checksum (%v)", ErrSnapshot, err)
	}
	if newer != nil {
		return sm, fmt.Errorf("%w: %w", ErrSnapshot, newer)
	}
	return sm, nil
}

// tables reads the tables in the order of their numbers. An older program's snapshot may lack the
// last tables.
func (in *reader) tables(visit func(table, any) error) error {
	rest := tables
	for in.left > 0 && in.err == nil {
		b := in.take(1)
		if in.err != nil {
			break
		}
		for len(rest) > 0 && rest[0].number != b[0] && rest[0].number > releasedTables {
			rest = rest[1:] // omitted because empty
		}
		if len(rest) == 0 {
			return fmt.Errorf("%w: table %d", ErrUnknownCommand, b[0])
		}
		if rest[0].number != b[0] {
			return fmt.Errorf("table %d, want %d", b[0], rest[0].number)
		}
		if err := in.table(rest[0], visit); err != nil {
			return err
		}
		rest = rest[1:]
	}
	return in.err
}

// table reads the rows of one table.
func (in *reader) table(table table, visit func(table, any) error) error {
	var last []byte
	for count := in.uvarint(); count > 0 && in.err == nil; count-- {
		row := table.row()
		in.row(row)
		if in.err != nil {
			break
		}
		if m, ok := row.(*meta); ok && m.known() != nil {
			return m.known()
		}
		k := table.key(row)
		if last != nil && bytes.Compare(k, last) <= 0 {
			return fmt.Errorf("the rows of %s are not in order", table.name)
		}
		last = k
		if err := visit(table, row); err != nil {
			return fmt.Errorf("%s: %w", table.name, err)
		}
	}
	return in.err
}

// reader reads the body of a snapshot within its length. The first error stays.
type reader struct {
	r    *bufio.Reader
	sum  hash.Hash32 // of the header and what was read of the body
	left uint64      // of the body
	buf  []byte      // for rows larger than r's buffer
	err  error
}

func newReader(r io.Reader, head []byte) *reader {
	in := &reader{sum: crc32.New(castagnoli), left: binary.LittleEndian.Uint64(head[len(snapshotMagic)+1:])}
	in.sum.Write(head)
	if in.left > math.MaxInt64 {
		in.err = fmt.Errorf("a body of %d bytes", in.left)
	}
	body := io.LimitReader(r, int64(in.left&math.MaxInt64))
	in.r = bufio.NewReaderSize(io.TeeReader(body, in.sum), readBuffer)
	return in
}

// take reads n bytes; they are valid until the next call.
func (in *reader) take(n uint64) []byte {
	if in.err == nil && n > in.left {
		in.err = io.ErrUnexpectedEOF
	}
	if in.err == nil && n > maxRow {
		in.err = fmt.Errorf("a row of %d bytes, at most %d", n, maxRow)
	}
	if in.err != nil {
		return nil
	}
	in.left -= n
	if n <= readBuffer {
		var b []byte
		if b, in.err = in.r.Peek(int(n)); in.err != nil {
			return nil
		}
		_, in.err = in.r.Discard(int(n))
		return b
	}
	if uint64(cap(in.buf)) < n {
		in.buf = make([]byte, n)
	}
	in.buf = in.buf[:n]
	if _, in.err = io.ReadFull(in.r, in.buf); in.err != nil {
		return nil
	}
	return in.buf
}

func (in *reader) uvarint() uint64 {
	var n uint64
	for shift := uint(0); shift < 64; shift += 7 {
		b := in.take(1)
		if in.err != nil {
			return 0
		}
		n |= uint64(b[0]&0x7f) << shift
		if b[0] < 0x80 {
			return n
		}
	}
	in.err = codec.ErrMalformed
	return 0
}

func (in *reader) row(v any) {
	body := in.take(in.uvarint())
	if in.err == nil {
		in.err = decodeValue(body, v)
	}
	if errors.Is(in.err, codec.ErrUnknownField) {
		in.err = fmt.Errorf("%w: %w", ErrUnknownCommand, in.err)
	}
}
