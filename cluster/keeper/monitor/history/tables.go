package history

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"go.etcd.io/bbolt"
)

const (
	spanMask     = 1<<36 - 1 // the stamps of a span, about 69 s, differ in these bits
	maxPositions = 100_000
	// pieceSize lets four rows share a page. Larger rows need runs of free pages, so the file would outgrow its limit.
	pieceSize = 980
)

var stateKey = []byte("marks")

func key(n uint64) []byte { return order.AppendUint64(nil, n) }

// table is a bucket whose rows have checksums, which bbolt lacks.
type table struct{ *bbolt.Bucket }

func checksum(k, v []byte) uint32 { return crc32.Update(crc32.Checksum(k, castagnoli), castagnoli, v) }

// checked returns a row without its checksum.
func checked(k, row []byte) ([]byte, error) {
	n := len(row) - crc32.Size
	if n < 0 || checksum(k, row[:n]) != order.Uint32(row[n:]) {
		return nil, fmt.Errorf("%w: row %.12x is missing or has a wrong checksum", errDamaged, k)
	}
	return row[:n], nil
}

func (t table) get(k []byte) ([]byte, error) { return checked(k, t.Get(k)) }

func (t table) put(k, v []byte) error {
	return t.Put(k, order.AppendUint32(slices.Clip(v), checksum(k, v)))
}

// getJSON leaves into unchanged if the row does not exist.
func (t table) getJSON(k []byte, into any) error {
	if t.Get(k) == nil {
		return nil
	}
	row, err := t.get(k)
	if err != nil {
		return err
	}
	return json.Unmarshal(row, into)
}

func (t table) putJSON(k []byte, v any) error {
	row, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return t.put(k, row)
}

// before returns the last row whose key is below k.
func (t table) before(k []byte) (found, row []byte) {
	c := t.Cursor()
	if next, _ := c.Seek(k); next == nil {
		return c.Last()
	}
	return c.Prev()
}

// tables is a file during one transaction.
type tables struct {
	fileState
	bodies, heads, spans, positions, meta table
}

func createTables(tx *bbolt.Tx) error {
	for _, name := range []string{"bodies", "heads", "spans", "positions", "marks"} {
		if _, err := tx.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	return nil
}

func tablesOf(tx *bbolt.Tx) *tables {
	open := func(name string) table { return table{tx.Bucket([]byte(name))} }
	t := &tables{bodies: open("bodies"), heads: open("heads"), spans: open("spans"), positions: open("positions"), meta: open("marks")}
	t.bodies.FillPercent, t.heads.FillPercent = 1, 1 // rows arrive in order
	return t
}

// clocks is the range of the values' clocks in a block or a span.
type clocks struct{ low, high uint32 }

var noClocks = clocks{low: math.MaxUint32}

func clocksOf(row []byte) clocks { return clocks{order.Uint32(row), order.Uint32(row[4:])} }

func (c clocks) with(o clocks) clocks { return clocks{min(c.low, o.low), max(c.high, o.high)} }

func (c clocks) bytes() []byte { return order.AppendUint32(order.AppendUint32(nil, c.low), c.high) }

// head says what a block holds, so that a search need not read the body.
type head []byte

func (h head) records() int64 { return int64(order.Uint32(h[8:])) }

func (h head) size() int { return int(order.Uint32(h[12:])) }

func (h head) has(item uint64) bool {
	for r, at := (reader{rest: h[16:]}), uint64(0); len(r.rest) > 0; {
		if at += r.uvarint(); at >= item {
			return at == item
		}
	}
	return false
}

// indexed is a checked block with the rows that describe it.
type indexed struct {
	block
	head      head
	positions map[uint64]Value
}

func index(b block) (indexed, error) {
	x, all := indexed{block: b, positions: map[uint64]Value{}}, noClocks
	var items []byte
	var records uint32
	var last uint64
	err := decode(b.body, func(v Value) {
		if records++; records == 1 || v.Item != last {
			items, last = binary.AppendUvarint(items, v.Item-last), v.Item
		}
		all = all.with(clocks{uint32(v.Clock), uint32(v.Clock)})
		if v.Log != nil {
			v.Value, v.Log.Source = "", ""
			x.positions[v.Item] = v
		}
	})
	x.head = append(order.AppendUint32(order.AppendUint32(all.bytes(), records), uint32(len(b.body))), items...)
	return x, err
}

// add stores a block, unless the file has it.
func (t *tables) add(x indexed) error {
	id := x.id()
	if t.heads.Get(id) != nil {
		return nil
	}
	t.Values, t.Newest = t.Values+x.head.records(), max(t.Newest, x.stamp)
	for _, v := range x.positions {
		if err := t.setPosition(stamped{v, x.stamp}); err != nil {
			return err
		}
	}
	for at := 0; at < len(x.body); at += pieceSize {
		if err := t.bodies.put(pieceKey(id, at), x.body[at:min(at+pieceSize, len(x.body))]); err != nil {
			return err
		}
	}
	return errors.Join(t.heads.put(id, x.head), t.toggle(id, clocksOf(x.head)))
}

func pieceKey(id []byte, offset int) []byte {
	return order.AppendUint16(slices.Clip(id), uint16(offset/pieceSize))
}

func (t *tables) body(id []byte, h head) ([]byte, error) {
	body := make([]byte, 0, h.size())
	for at := 0; at < h.size(); at += pieceSize {
		piece, err := t.bodies.get(pieceKey(id, at))
		if err != nil {
			return nil, err
		}
		body = append(body, piece...)
	}
	return body, nil
}

func (t *tables) remove(id []byte, h head) error {
	for at := 0; at < h.size(); at += pieceSize {
		if err := t.bodies.Delete(pieceKey(id, at)); err != nil {
			return err
		}
	}
	t.Values, t.Dropped = t.Values-h.records(), max(t.Dropped, order.Uint64(id))
	return errors.Join(t.toggle(id, noClocks), t.heads.Delete(id))
}

// toggle adds a block to its span's hash, or takes the block out again.
func (t *tables) toggle(id []byte, c clocks) error {
	k, sum := key(order.Uint64(id)&^spanMask), hash(id)
	if t.spans.Get(k) != nil {
		row, err := t.spans.get(k)
		if err != nil {
			return err
		}
		c, sum = c.with(clocksOf(row)), sum^spanHash(row)
	}
	if sum == 0 {
		return t.spans.Delete(k)
	}
	return t.spans.put(k, order.AppendUint64(c.bytes(), sum))
}

func spanHash(row []byte) uint64 { return order.Uint64(row[8:]) }

// hash mixes an id, so that regular stamps do not cancel each other in a XOR.
func hash(id []byte) uint64 {
	mix := func(n uint64) uint64 { n *= 0x9e3779b97f4a7c15; return n ^ n>>32 }
	return mix(mix(mix(order.Uint64(id)) + uint64(order.Uint32(id[8:]))))
}

// setPosition keeps the position that arrived last. A full table forgets its lowest item.
func (t *tables) setPosition(p stamped) error {
	var old stamped
	err := t.positions.getJSON(key(p.Item), &old)
	switch {
	case err != nil || old.Stamp > p.Stamp:
		return err
	case old.Stamp != 0:
	case t.positions.Sequence() < maxPositions:
		_, err = t.positions.NextSequence()
	default:
		lowest, _ := t.positions.Cursor().First()
		err = t.positions.Delete(lowest)
	}
	return errors.Join(err, t.positions.putJSON(key(p.Item), p))
}
