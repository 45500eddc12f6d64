package feed

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	headerSize   = binlogevent.HeaderSize
	checksumSize = 4
	firstOffset  = 4       // of a file's first event
	maxRead      = 4 << 20 // bytes of an event that the proxy must read whole
)

var le = binary.LittleEndian

// event is an event's header, and as much of its body as was read.
type event []byte

func (e event) header() binlogevent.Header { return binlogevent.HeaderOf(e) }
func (e event) kind() byte                 { return e.header().Type }

// namesGTIDs reports whether a reader adds GTIDs of the event to its position.
func (e event) namesGTIDs() bool {
	return e.begins() || e.kind() == binlogevent.PreviousGTIDs || e.kind() == binlogevent.GTIDList
}

// begins reports whether the event is the first of a transaction.
func (e event) begins() bool {
	k := e.kind()
	return k == binlogevent.GTID || k == binlogevent.AnonymousGTID || k == binlogevent.TaggedGTID || k == binlogevent.MariaDBGTID
}

// aboutFiles reports whether the event says nothing about any transaction.
func (e event) aboutFiles() bool {
	switch e.kind() {
	case binlogevent.Stop, binlogevent.Rotate, binlogevent.FormatDescription, binlogevent.Heartbeat, binlogevent.Heartbeat2, binlogevent.Checkpoint, binlogevent.StartEncryption:
		return true
	}
	return false
}

// gtids returns what a whole event names. The set is unknown if the event is malformed.
func (e event) gtids() gtid.Set {
	c := cursor{rest: e[headerSize:]}
	var set gtid.Set
	switch e.kind() {
	case binlogevent.MariaDBGTID:
		set = gtid.PositionOf(gtid.ID{Seq: c.number(8), Domain: uint32(c.number(4)), Server: e.header().Server})
		c.take(1) // the flags
	case binlogevent.GTIDList:
		var ids []gtid.ID
		for n := c.number(4) & (1<<28 - 1); n > 0 && !c.bad; n-- {
			ids = append(ids, gtid.ID{Domain: uint32(c.number(4)), Server: uint32(c.number(4)), Seq: c.number(8)})
		}
		set = gtid.PositionOf(ids...)
	case binlogevent.GTID:
		c.take(1)
		set = gtid.Transaction(uuidText(c.take(16)), "", c.number(8))
	case binlogevent.TaggedGTID:
		set = c.tagged()
	case binlogevent.PreviousGTIDs:
		set = c.set()
	}
	if c.bad {
		return gtid.Unknown(fmt.Errorf("%w: event of type %d", packet.ErrMalformed, e.kind()))
	}
	return set
}

// cursor reads fields. After the first that does not fit, bad is set and the values mean nothing.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) take(n uint64) (b []byte) {
	if c.bad = c.bad || n > uint64(len(c.rest)); !c.bad {
		b, c.rest = c.rest[:n], c.rest[n:]
	}
	return b
}

func (c *cursor) number(size uint64) uint64 {
	var b [8]byte
	copy(b[:], c.take(size))
	return le.Uint64(b[:])
}

// varint reads MySQL's integer whose lowest bits count its further bytes.
func (c *cursor) varint() uint64 {
	first := c.number(1)
	more := uint64(bits.TrailingZeros64(^first))
	if more == 8 {
		return c.number(8)
	}
	return (c.number(more)<<8 | first) >> (more + 1)
}

// tagged reads a tagged GTID: a version, two sizes, and then the numbered fields flags, UUID, number and tag.
func (c *cursor) tagged() gtid.Set {
	expect := func(n uint64) { c.bad = c.varint() != n || c.bad }
	expect(1)
	c.varint()
	c.varint()
	expect(0)
	c.varint()
	expect(1)
	var uuid [16]byte
	for i := range uuid {
		uuid[i] = byte(c.varint())
	}
	expect(2)
	number := c.varint() >> 1 // the lowest bit is a sign
	expect(3)
	return gtid.Transaction(uuidText(uuid[:]), string(c.take(c.varint())), number)
}

// set reads a MySQL set. The highest byte of its count is 1 if each UUID has a tag.
func (c *cursor) set() gtid.Set {
	count := c.number(8)
	tags := count>>56 == 1
	if tags {
		count = count << 8 >> 16
	}
	var ranges []gtid.Range
	for ; count > 0 && !c.bad; count-- {
		r := gtid.Range{UUID: uuidText(c.take(16))}
		if tags {
			r.Tag = string(c.take(c.varint()))
		}
		for n := c.number(8); n > 0 && !c.bad; n-- {
			r.First, r.Last = c.number(8), c.number(8)-1
			ranges = append(ranges, r)
		}
	}
	return gtid.MySQLOf(ranges...)
}

func uuidText(b []byte) string {
	if len(b) != 16 {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
