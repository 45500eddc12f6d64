package binlog

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	encryptedMagic = "\xfdbin"
	maxPrevious    = 16 << 20 // bytes of a Previous-GTIDs event
	maxTag         = 32
)

// encryptedMySQL is ErrEncrypted with the name of MySQL's setting.
type encryptedMySQL struct{}

func (encryptedMySQL) Error() string {
	return "the binary log is still encrypted (binlog_encryption)"
}
func (encryptedMySQL) Is(target error) bool { return target == ErrEncrypted }

// describesMySQL tells the flavour from a format description's size. That event has a byte for each event type,
// and MariaDB's types go beyond 160. The version's text would not do, because MariaDB lets an operator replace it.
func describesMySQL(size uint32) bool {
	const fixed = headerSize + 57 + 5
	return fixed+binlogevent.PreviousGTIDs <= size && size < fixed+160
}

// MySQLGTID names a MySQL transaction. An anonymous transaction has the Number 0.
type MySQLGTID struct {
	UUID, Tag string
	Number    uint64
	Writer    uint32 // the server_id of the server that first logged the transaction
}

// String gives the server's own form.
func (g MySQLGTID) String() string {
	switch {
	case g.Number == 0:
		return "ANONYMOUS"
	case g.Tag == "":
		return fmt.Sprintf("%s:%d", g.UUID, g.Number)
	}
	return fmt.Sprintf("%s:%s:%d", g.UUID, g.Tag, g.Number)
}

// Set returns the set of this transaction alone. An anonymous transaction's set is unknown.
func (g MySQLGTID) Set() gtid.Set { return gtid.Transaction(g.UUID, g.Tag, g.Number) }

// beginning is what one of the three GTID events says.
type beginning struct {
	uuid             [16]byte
	tag              string
	number           uint64
	commit, original uint64 // microseconds: in this log, and in the writer's log
	length           uint64
}

// beginMySQL completes t from a GTID event.
func (r *Reader) beginMySQL(e event, t *Transaction) error {
	decode := decodeUntagged
	if e.kind == binlogevent.TaggedGTID {
		decode = decodeTagged
	}
	b, ok := decode(e.body)
	if !ok || (b.number == 0) != (e.kind == binlogevent.AnonymousGTID) || max(b.number, b.length, b.commit, b.original) > math.MaxInt64 {
		return r.corrupt("bad GTID")
	}
	// A session can set the original time, and mysqlbinlog's output does. So the writer's own log counts for more.
	if _, own := r.Created(); e.server != own && b.original != 0 {
		b.commit = b.original
	}
	t.MySQL = MySQLGTID{UUID: formatUUID(b.uuid[:]), Tag: b.tag, Number: b.number, Writer: e.server}
	t.Time, t.From, r.length = time.UnixMicro(int64(b.commit)).UTC(), r.offset, int64(b.length)
	return nil
}

// passMySQL consumes an event between two transactions.
func (r *Reader) passMySQL(e event, t *Transaction) error {
	switch e.kind {
	case binlogevent.PreviousGTIDs:
		return r.readPrevious(e)
	case binlogevent.Incident:
		t.Incident, t.Time = true, time.Unix(int64(e.time), 0).UTC()
	case binlogevent.Query, binlogevent.XID, binlogevent.XAPrepare, binlogevent.TransactionPayload:
		return r.corrupt("a statement without a GTID event")
	}
	return r.consume(io.Discard, e)
}

func (r *Reader) readPrevious(e event) error {
	if e.size > maxPrevious {
		return r.corrupt("oversized Previous-GTIDs")
	}
	var whole bytes.Buffer
	if err := r.consume(&whole, e); err != nil {
		return err
	}
	set, ok := decodePrevious(whole.Bytes()[headerSize:e.size])
	if !ok {
		return r.corrupt("bad Previous-GTIDs")
	}
	r.previous = &set
	return nil
}

func decodeUntagged(body []byte) (b beginning, ok bool) {
	const hasOriginal = 1 << 55
	f := fields{rest: body}
	f.take(1)
	copy(b.uuid[:], f.take(16))
	b.number = f.fixed(8)
	f.take(17)
	if b.commit = f.fixed(7); b.commit&hasOriginal != 0 {
		b.commit, b.original = b.commit&^hasOriginal, f.fixed(7)
	}
	b.length = f.packed()
	return b, !f.bad
}

func decodeTagged(body []byte) (b beginning, ok bool) {
	const uuid, number, tag, commit, original, length = 1, 2, 3, 6, 7, 8
	f := fields{rest: body}
	version, _, _ := f.varint(), f.varint(), f.varint()
	for next := uint64(0); next <= length && !f.bad; {
		id := f.varint()
		f.bad = f.bad || id < next || id > length
		switch id {
		case uuid:
			for i := range b.uuid {
				b.uuid[i] = byte(f.varint())
			}
		case number:
			signed := f.varint() // the lowest bit is the sign
			b.number, f.bad = signed>>1, f.bad || signed&1 != 0
		case tag:
			b.tag = f.tag()
		case commit:
			b.commit = f.varint()
		case original:
			b.original = f.varint()
		case length:
			b.length = f.varint()
		default:
			f.varint()
		}
		next = id + 1
	}
	return b, !f.bad && version == 1
}

func decodePrevious(body []byte) (gtid.Set, bool) {
	f := fields{rest: body}
	count := f.fixed(8)
	encoding := count >> 56
	if encoding == 1 {
		count = count << 8 >> 16
	}
	var ranges []gtid.Range
	for ; count > 0 && !f.bad; count-- {
		r := gtid.Range{UUID: formatUUID(f.take(16))}
		if encoding == 1 {
			r.Tag = f.tag()
		}
		for n := f.fixed(8); n > 0 && !f.bad; n-- {
			r.First, r.Last = f.fixed(8), f.fixed(8)-1
			ranges = append(ranges, r)
		}
	}
	set := gtid.MySQLOf(ranges...)
	return set, !f.bad && encoding <= 1 && set.Err() == nil
}

func formatUUID(b []byte) string {
	if len(b) != 16 {
		return ""
	}
	h := hex.EncodeToString(b)
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}
