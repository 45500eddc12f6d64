package binlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

// The reasons why a binary log is unreadable.
var (
	ErrTruncated = errors.New("the binary log ends inside a transaction")
	ErrCorrupt   = errors.New("the binary log is damaged")
	ErrEncrypted = errors.New("the binary log is still encrypted (encrypt_binlog)")
)

const (
	magic      = "\xfebin"
	headerSize = binlogevent.HeaderSize
	window     = 64 << 10 // the part of an event that can be decoded
	inUse      = 1        // a flag of the format description, which the server clears at close
	standalone = 1        // a flag of a GTID
)

var le = binary.LittleEndian

// Transaction is one group of events.
type Transaction struct {
	GTID mysql.GTID // MariaDB's; zero on MySQL
	// Time is the start of the committing statement on MariaDB, in whole seconds.
	// On MySQL it is the commit on the server that wrote the transaction, in microseconds.
	Time     time.Time
	From, To int64 // offsets in the stream
	// Incident means that the server failed to log some changes in or just before this transaction.
	Incident bool
	MySQL    MySQLGTID // zero on MariaDB
}

// ID returns the text of the transaction's GTID, on either flavour.
func (t Transaction) ID() string {
	if t.MySQL == (MySQLGTID{}) {
		return t.GTID.String()
	}
	return t.MySQL.String()
}

// Reader reads a binary log. It is unusable after an error.
type Reader struct {
	in         *bufio.Reader
	header     []byte
	trailer    int // bytes of each event's checksum
	offset     int64
	initial    mysql.GTIDState
	checkpoint string
	inUse      bool

	mySQL    bool
	previous *gtid.Set // MySQL's initial state; nil until its event is read
	length   int64     // of the MySQL transaction that Peek has found
	unzip    *zstd.Decoder
}

// NewReader reads the magic bytes and the format description.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: bufio.NewReaderSize(in, window), initial: mysql.GTIDState{}}
	start, err := r.peek(len(magic) + headerSize)
	if err != nil {
		return nil, err
	}
	if string(start[:len(magic)]) == encryptedMagic {
		return nil, encryptedMySQL{}
	}
	h := binlogevent.HeaderOf(start[len(magic):])
	size := h.Size
	if string(start[:len(magic)]) != magic || h.Type != binlogevent.FormatDescription || size < headerSize+5 || size > window/2 {
		return nil, r.corrupt("no format description")
	}
	if start, err = r.peek(len(magic) + int(size)); err != nil {
		return nil, err
	}
	r.header = bytes.Clone(start)
	format := r.header[len(magic):]
	r.inUse, r.mySQL = h.Flags&inUse != 0, describesMySQL(size)
	h.Flags &^= inUse
	h.Put(format)
	if format[size-5] != 0 {
		r.trailer = crc32.Size
		if crc32.ChecksumIEEE(format[:size-4]) != le.Uint32(format[size-4:]) {
			return nil, r.corrupt("wrong checksum")
		}
	}
	return r, r.pass(io.Discard, start)
}

// InUse reports whether the server had not closed the file: it still writes, or it has crashed.
func (r *Reader) InUse() bool { return r.inUse }

// Header returns the magic bytes and the format description, as they are in a closed file.
func (r *Reader) Header() []byte { return r.header }

// Created returns when and by which server_id the file was created.
func (r *Reader) Created() (at time.Time, server uint32) {
	h := binlogevent.HeaderOf(r.header[len(magic):])
	return time.Unix(int64(h.Time), 0).UTC(), h.Server
}

// MySQL reports whether MySQL wrote the log.
func (r *Reader) MySQL() bool { return r.mySQL }

// Initial returns MariaDB's GTID state at the file's start. The state is known after the first Peek or Next.
func (r *Reader) Initial() mysql.GTIDState { return r.initial }

// Before is Initial for either flavour. MySQL's set is unknown if the stream has no Previous-GTIDs event.
// That set has only what the server has logged. It lacks what a clone or SET gtid_purged has brought.
func (r *Reader) Before() gtid.Set {
	switch {
	case !r.mySQL:
		return r.initial.Set()
	case r.previous == nil:
		return gtid.Unknown(fmt.Errorf("%w: it has no Previous-GTIDs event", ErrCorrupt))
	}
	return *r.previous
}

// Checkpoint names the oldest file that crash recovery needs, according to the events read so far.
func (r *Reader) Checkpoint() string { return r.checkpoint }

// Next returns the next transaction, or io.EOF between transactions.
// With io.EOF, Incident and Time describe an incident after the last transaction.
func (r *Reader) Next() (Transaction, error) {
	return r.Copy(nil, func(Transaction) bool { return false })
}

// Copy is Next, and writes the transaction's events to w if want agrees. want sees the transaction without To.
// After an error, w may have received damaged or incomplete events.
func (r *Reader) Copy(w io.Writer, want func(Transaction) bool) (Transaction, error) {
	t, err := r.Peek()
	if err != nil {
		return t, err
	}
	if !want(t) {
		w = io.Discard
	}
	return r.walk(t, func(e event) error { return r.consume(w, e) })
}

// walk reads the transaction that Peek has found. take must consume each event.
func (r *Reader) walk(t Transaction, take func(event) error) (Transaction, error) {
	for single, last := false, false; !last; {
		e, err := r.event()
		switch {
		case err != nil:
			return t, err
		case r.offset == t.From:
			single = e.body[12]&standalone != 0
		case r.begins(e):
			return t, r.corrupt("transaction " + t.ID() + " has no end")
		}
		last = e.ends(single)
		if r.mySQL {
			left := r.length - (r.offset - t.From) - e.size - int64(r.trailer)
			last = left == 0
			if left < 0 {
				return t, r.corrupt("transaction " + t.ID() + " exceeds its length")
			}
		}
		t.Incident = t.Incident || e.kind == binlogevent.Incident
		if err := take(e); err != nil {
			return t, err
		}
	}
	t.To = r.offset
	return t, nil
}

// begins reports whether e is a transaction's first event.
func (r *Reader) begins(e event) bool {
	if r.mySQL {
		return e.kind == binlogevent.GTID || e.kind == binlogevent.TaggedGTID || e.kind == binlogevent.AnonymousGTID
	}
	return e.kind == binlogevent.MariaDBGTID
}

// Peek advances to the start of the next transaction, and returns that transaction without To.
func (r *Reader) Peek() (Transaction, error) {
	var t Transaction
	for {
		if _, err := r.in.Peek(1); err != nil {
			return t, err
		}
		e, err := r.event()
		if err != nil {
			return t, err
		}
		if r.mySQL {
			if r.begins(e) {
				err := r.beginMySQL(e, &t)
				return t, err
			}
			if err := r.passMySQL(e, &t); err != nil {
				return t, err
			}
			continue
		}
		switch e.kind {
		case binlogevent.MariaDBGTID:
			if len(e.body) < 13 {
				return t, r.corrupt("short GTID")
			}
			t.GTID = mysql.GTID{Domain: le.Uint32(e.body[8:]), Server: e.server, Seq: le.Uint64(e.body)}
			t.Time, t.From = time.Unix(int64(e.time), 0).UTC(), r.offset
			return t, nil
		case binlogevent.GTIDList:
			err = r.readList(e.body)
		case binlogevent.Checkpoint:
			r.checkpoint = string(e.body[min(4, len(e.body)):])
		case binlogevent.Incident:
			t.Incident, t.Time = true, time.Unix(int64(e.time), 0).UTC()
		case binlogevent.StartEncryption:
			err = ErrEncrypted
		case binlogevent.Query, binlogevent.CompressedQuery, binlogevent.XID:
			err = r.corrupt("a statement without a MariaDB GTID")
		}
		if err == nil {
			err = r.consume(io.Discard, e)
		}
		if err != nil {
			return t, err
		}
	}
}

func (r *Reader) readList(body []byte) error {
	const countMask, entrySize = 1<<28 - 1, 16
	if len(body) < 4 || int(le.Uint32(body)&countMask) > (len(body)-4)/entrySize {
		return r.corrupt("bad GTID list")
	}
	for i := range le.Uint32(body) & countMask {
		entry := body[4+i*entrySize:]
		r.initial[mysql.Origin{Domain: le.Uint32(entry), Server: le.Uint32(entry[4:])}] = le.Uint64(entry[8:])
	}
	return nil
}

// event is the start of the event at the reader's offset.
type event struct {
	kind         byte
	time, server uint32
	size         int64  // without the checksum
	body         []byte // cut at the window, and valid until the next read
}

func (r *Reader) event() (event, error) {
	b, err := r.peek(headerSize)
	if err != nil {
		return event{}, err
	}
	h := binlogevent.HeaderOf(b)
	e := event{time: h.Time, kind: h.Type, server: h.Server, size: int64(h.Size) - int64(r.trailer)}
	if e.size < headerSize {
		return e, r.corrupt("impossible event size")
	}
	if b, err = r.peek(int(min(e.size, window))); err != nil {
		return e, err
	}
	e.body = b[headerSize:]
	return e, nil
}

// ends reports whether e is a transaction's last event. single means a standalone transaction.
func (e event) ends(single bool) bool {
	switch e.kind {
	case binlogevent.XID, binlogevent.XAPrepare:
		return true
	case binlogevent.CompressedQuery, binlogevent.Incident:
		return single
	case binlogevent.Query:
		_, _, statement := binlogevent.SplitQuery(e.body, false)
		return single || string(statement) == "COMMIT" || string(statement) == "ROLLBACK"
	}
	return false
}

// consume writes the whole event to w, and checks its checksum.
func (r *Reader) consume(w io.Writer, e event) error {
	var sum uint32
	for left := e.size; left > 0; left -= window {
		b, err := r.peek(int(min(left, window)))
		if err != nil {
			return err
		}
		sum = crc32.Update(sum, crc32.IEEETable, b)
		if err := r.pass(w, b); err != nil {
			return err
		}
	}
	return r.checksum(w, sum)
}

// checksum compares an event's trailer with sum, and writes the trailer to w.
func (r *Reader) checksum(w io.Writer, sum uint32) error {
	b, err := r.peek(r.trailer)
	if err != nil || r.trailer == 0 {
		return err
	}
	if le.Uint32(b) != sum {
		return r.corrupt("wrong checksum")
	}
	return r.pass(w, b)
}

func (r *Reader) peek(n int) ([]byte, error) {
	b, err := r.in.Peek(n)
	if err == io.EOF {
		err = ErrTruncated
	}
	return b, err
}

// pass writes peeked bytes to w, and moves past them.
func (r *Reader) pass(w io.Writer, peeked []byte) error {
	if _, err := w.Write(peeked); err != nil {
		return err
	}
	n, err := r.in.Discard(len(peeked))
	r.offset += int64(n)
	return err
}

func (r *Reader) corrupt(why string) error {
	return fmt.Errorf("%w: %s at byte %d", ErrCorrupt, why, r.offset)
}
