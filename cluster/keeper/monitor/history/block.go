package history

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// Value is one measurement.
type Value = api.HistoryValue

const (
	flagUnsupported = 1 << iota
	flagLog
	flagPositionOnly
	flagBits = iota
)

const (
	idSize    = 12
	maxStamp  = math.MaxInt64
	maxSource = 1 << 10 // bytes of a log's source
)

var (
	order      = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errBlock   = errors.New("malformed block of values")
)

// Valid reports whether the history can store the value's time.
func Valid(v Value) bool {
	return v.Clock >= 0 && v.Clock <= math.MaxUint32 && v.NS >= 0 && v.NS < 1e9
}

func nanos(v Value) int64 { return v.Clock*1e9 + int64(v.NS) }

func positionOnly(v Value) bool { return v.Log != nil && v.Log.PositionOnly }

// weight is an upper bound of a record's size in bytes.
func weight(v Value) int {
	n := 24 + min(len(v.Value), api.MaxHistoryText)
	if v.Log != nil {
		n += 52 + min(len(v.Log.Source), maxSource)
	}
	return n
}

// distinct sorts values by key, in place, and keeps the first value of each key.
func distinct(values []Value) []Value {
	compare := func(a, b Value) int { return cmp.Or(cmp.Compare(a.Item, b.Item), cmp.Compare(nanos(a), nanos(b))) }
	slices.SortStableFunc(values, compare)
	return slices.CompactFunc(values, func(a, b Value) bool { return compare(a, b) == 0 && positionOnly(a) == positionOnly(b) })
}

// block is the unit of storage and replication.
type block struct {
	stamp uint64
	body  []byte
}

func (b block) id() []byte {
	return order.AppendUint32(key(b.stamp), crc32.Checksum(b.body, castagnoli))
}

func (b block) appendTo(data []byte) []byte {
	return append(order.AppendUint32(append(data, b.id()...), uint32(len(b.body))), b.body...)
}

// parseBlocks checks the blocks' framing and checksums. The bodies point into data.
func parseBlocks(data []byte) (blocks []block, err error) {
	const header = idSize + 4
	for len(data) > 0 {
		if len(data) < header || uint64(order.Uint32(data[idSize:])) > uint64(len(data)-header) {
			return nil, errBlock
		}
		b := block{order.Uint64(data), data[header:][:order.Uint32(data[idSize:])]}
		if b.stamp == 0 || b.stamp >= maxStamp || len(b.body) == 0 || !slices.Equal(b.id(), data[:idSize]) {
			return nil, errBlock
		}
		blocks, data = append(blocks, b), data[header+len(b.body):]
	}
	return blocks, nil
}

// encode makes a body from valid values, which it reorders.
func encode(values []Value) []byte {
	body := make([]byte, 0, 20*len(values))
	var last Value
	for _, v := range distinct(values) {
		bits := uint64(v.NS) << flagBits
		if v.Unsupported {
			bits |= flagUnsupported
		}
		if v.Log != nil {
			bits |= flagLog
		}
		if positionOnly(v) {
			bits |= flagPositionOnly
		}
		body = binary.AppendUvarint(body, v.Item-last.Item)
		body = binary.AppendVarint(body, v.Clock-last.Clock)
		body = appendText(binary.AppendUvarint(body, bits), v.Value, api.MaxHistoryText)
		if l := v.Log; l != nil {
			for _, n := range []int64{l.LastLogSize, l.MTime, l.Timestamp, l.Severity, l.EventID} {
				body = binary.AppendVarint(body, n)
			}
			body = appendText(body, l.Source, maxSource)
		}
		last = v
	}
	return body
}

// appendText cuts a long text between two characters.
func appendText(body []byte, text string, limit int) []byte {
	text = clip.Head(text, limit)
	return append(binary.AppendUvarint(body, uint64(len(text))), text...)
}

// decode visits each record. The values' texts share one copy of the body.
func decode(body []byte, visit func(Value)) error {
	r := reader{rest: body, all: string(body)}
	for last := (Value{}); len(r.rest) > 0; {
		v := Value{Item: last.Item + r.uvarint(), Clock: last.Clock + r.varint()}
		bits := r.uvarint()
		v.NS, v.Unsupported, v.Value = int32(min(bits>>flagBits, 1e9)), bits&flagUnsupported != 0, r.text()
		if bits&flagLog != 0 {
			v.Log = &api.HistoryLog{
				LastLogSize: r.varint(), MTime: r.varint(), Timestamp: r.varint(), Severity: r.varint(), EventID: r.varint(),
				Source: r.text(), PositionOnly: bits&flagPositionOnly != 0,
			}
		}
		if r.failed || !Valid(v) || v.Item < last.Item {
			return errBlock
		}
		visit(v)
		last = v
	}
	return nil
}

// reader takes fields from a body, and remembers a failure.
type reader struct {
	rest   []byte
	all    string
	failed bool
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.rest, r.failed = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) varint() int64 {
	v := r.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

func (r *reader) text() string {
	n := r.uvarint()
	if n > uint64(len(r.rest)) {
		r.rest, r.failed = nil, true
		return ""
	}
	text := r.all[len(r.all)-len(r.rest):][:n]
	r.rest = r.rest[n:]
	return text
}
