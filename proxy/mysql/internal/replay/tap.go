package replay

import (
	"encoding/binary"
	"hash/maphash"
	"strconv"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// seed is unknown to clients, so they cannot choose two answers with one digest.
var seed = maphash.MakeSeed()

const (
	// wholePacket is the size up to which a packet is relayed only when all of it has come. An answer can resume only between packets.
	wholePacket = 1 << 20

	// comparedFlags leave out what depends on a server's plans, speed and trackers.
	comparedFlags = packet.StatusInTrans | packet.StatusAutocommit | packet.StatusMoreResults | packet.StatusCursorExists | packet.StatusLastRowSent

	flagUnsigned      = 0x20
	flagAutoIncrement = 0x200
)

// place is the kind of packet that comes next.
type place uint8

const (
	atResult place = iota
	atColumn
	atColumnsEnd
	atRow
	atOther // of an answer without results
	atEnd
)

// Answer is what a journal keeps of an answer.
type Answer struct {
	digest uint64
	// ID is the insert id, or the AUTO_INCREMENT column in the first row of RETURNING.
	ID uint64
	// records is the number of rows that an INSERT has tried, or 0 for a single one.
	records uint64
}

// Same reports whether a client could have got either answer.
func (a Answer) Same(b Answer) bool { return !compares || a.digest == b.digest }

// Tap digests the answer to one command, over all its tries. The zero value is ready for Begin.
type Tap struct {
	hash    maphash.Hash
	command byte
	next    place
	packets int
	upload  bool // the server has asked for a file, which overwrites the command in the client's buffer

	column, columns int
	returning       bool
	idColumn        int // counted from 1; 0: none, or already read
	idType          byte
	id, records     uint64

	client  *link.Link // nil: the answer goes elsewhere
	told    int        // packets that the client has from earlier tries
	toldSum uint64
	seq     byte // of the last packet that the client has
}

// Begin starts a try. client is where the answer goes, or nil.
func (t *Tap) Begin(command byte, returning bool, client *link.Link) {
	if t.client != nil && t.packets > t.told {
		t.told, t.toldSum = t.packets, t.hash.Sum64()
	}
	t.hash.SetSeed(seed)
	t.command, t.returning, t.client, t.packets, t.id, t.idColumn = command, returning, client, 0, 0, 0
	t.records = 0
	switch command {
	case packet.ComStmtFetch, packet.ComFieldList:
		t.next = atRow
	case packet.ComStmtPrepare, packet.ComStatistics, packet.ComSetOption, packet.ComDebug:
		t.next = atOther
	default:
		t.next = atResult
	}
}

// Forget ends the command.
func (t *Tap) Forget() { t.client, t.packets, t.told, t.upload = nil, 0, 0, false }

// Told reports whether the client has a part of the answer, and the sequence id of its last packet.
func (t *Tap) Told() (seq byte, some bool) { return t.seq, t.client != nil && t.packets+t.told > 0 }

// Answer describes the packets of this try.
func (t *Tap) Answer() Answer { return Answer{t.hash.Sum64(), t.id, t.records} }

// Pass digests the packet h and passes it on, as SkipPacket does. It drops the packets that the client already has, and returns
// ErrChanged if they differ.
func (t *Tap) Pass(b *backend.Conn, h link.Head) (seq byte, err error) {
	repeated := t.packets < t.told
	if repeated {
		b.PassTo(nil)
	}
	if h.Size > wholePacket {
		seq, err = t.passLong(b, h)
	} else if h, err = b.Peek(h.Size); err == nil {
		t.digest(h.Data, b.Caps&packet.CapDeprecateEOF != 0)
		seq, err = b.SkipPacket(h)
	}
	if err != nil {
		return t.lastSeq(), err
	}
	switch t.packets++; {
	case !repeated:
		t.seq = seq
	case t.packets < t.told && t.next != atEnd:
	case t.packets < t.told, compares && t.hash.Sum64() != t.toldSum:
		return t.seq, ErrChanged
	default:
		b.PassTo(t.client)
	}
	return t.seq, nil
}

func (t *Tap) lastSeq() byte {
	if t.packets+t.told == 0 {
		return 0
	}
	return t.seq
}

// passLong streams a long row and its continuations.
func (t *Tap) passLong(b *backend.Conn, h link.Head) (seq byte, err error) {
	const piece = 32 << 10
	b.Split, t.idColumn = true, 0
	t.records++
	for {
		for left := packet.HeaderSize + h.Size; left > 0; left -= piece {
			n := min(left, piece)
			if err := b.Fill(n); err != nil {
				return 0, err
			}
			t.write(b.Unread()[:n])
			if err := b.Skip(n); err != nil {
				return 0, err
			}
		}
		if h.Size < packet.MaxPayload {
			b.Split = false
			return h.Seq, nil
		}
		if h, err = b.Peek(0); err != nil {
			return 0, err
		}
	}
}

func (t *Tap) write(p []byte) {
	t.number(uint64(len(p)))
	_, _ = t.hash.Write(p) // never fails
}

func (t *Tap) number(n uint64) {
	var p [8]byte
	binary.LittleEndian.PutUint64(p[:], n)
	_, _ = t.hash.Write(p[:]) // never fails
}

// digest adds one payload. The relay has checked the packets that decide where the answer ends.
func (t *Tap) digest(p []byte, noEOF bool) {
	switch {
	case len(p) > 0 && p[0] == packet.HeadERR:
		t.write(p)
		t.next = atEnd
	case len(p) == 0 || t.next >= atOther:
		t.write(p)
	case t.next == atResult && p[0] == packet.HeadOK, t.next == atRow && p[0] == packet.HeadEOF && noEOF:
		ok, _ := packet.ParseOK(p)
		t.end(ok)
		said := packet.OKSays(p)
		t.records = firstNumber(said)
		for _, c := range []byte(said) { // the counts of "Rows matched", in any language
			if c >= '0' && c <= '9' || c == ':' {
				_ = t.hash.WriteByte(c) // never fails
			}
		}
	case t.next == atRow && p[0] == packet.HeadEOF:
		ok, _ := packet.ParseEOF(p)
		t.end(ok)
	case t.next == atRow:
		t.write(p)
		t.records++
		if t.idColumn > 0 {
			t.id, t.idColumn = t.returnedID(p), 0
		}
	case t.next == atResult:
		t.write(p)
		t.upload = t.upload || p[0] == packet.HeadLocalInfile
		if n, _, err := packet.ReadLenenc(p); err == nil && p[0] != packet.HeadLocalInfile {
			t.next, t.column, t.columns = atColumn, 0, int(n)
		}
	case t.next == atColumn:
		t.column++
		t.definition(p)
		if t.column == t.columns {
			t.next = atColumnsEnd
			if noEOF {
				t.next = atRow
			}
		}
	default:
		ok, _ := packet.ParseEOF(p)
		t.number(uint64(ok.Status & packet.StatusCursorExists))
		t.next = atRow
	}
}

// firstNumber reads the 3 of "Records: 3  Duplicates: 0".
func firstNumber(text string) (n uint64) {
	found := false
	for _, c := range []byte(text) {
		if c >= '0' && c <= '9' {
			n, found = n*10+uint64(c-'0'), true
		} else if found {
			break
		}
	}
	return n
}

// end adds the packet that ends a result.
func (t *Tap) end(ok packet.OK) {
	if t.command == packet.ComInitDB || t.command == packet.ComStmtReset {
		ok.Warnings = 0 // those of an earlier statement
	}
	t.number(ok.Affected)
	t.number(ok.InsertID)
	t.number(uint64(ok.Status&comparedFlags)<<16 | uint64(ok.Warnings))
	if ok.InsertID != 0 {
		t.id = ok.InsertID
	}
	t.next = atEnd
	if ok.Status&packet.StatusMoreResults != 0 {
		t.next = atResult
	}
}

// definition adds a column's name, and what a client needs to decode its values. The tables, the length and the other flags
// depend on whether the plan has a temporary table.
func (t *Tap) definition(p []byte) {
	const fixedSize, nameField = 12, 4
	rest := p
	for field := 0; field <= nameField; field++ {
		size, n, err := packet.ReadLenenc(rest)
		if err != nil || size > uint64(len(rest)-n) || len(p) < fixedSize {
			t.write(p)
			return
		}
		if field == nameField {
			t.write(rest[n:][:size])
		}
		rest = rest[n:][size:]
	}
	fixed := p[len(p)-fixedSize:]
	kind, flags := fixed[6], binary.LittleEndian.Uint16(fixed[7:])
	t.number(uint64(kind)<<16 | uint64(flags&flagUnsigned))
	if t.returning && flags&flagAutoIncrement != 0 {
		t.idColumn, t.idType = t.column, kind
	}
}

// returnedID reads the AUTO_INCREMENT column of a row, or returns 0. In a binary row it finds only a first column.
func (t *Tap) returnedID(row []byte) uint64 {
	if t.command == packet.ComQuery {
		if values := packet.SplitRow(row); len(values) >= t.idColumn {
			id, _ := strconv.ParseUint(string(values[t.idColumn-1]), 10, 64) // a negative id was not generated
			return id
		}
		return 0
	}
	size := map[byte]int{packet.TypeTiny: 1, packet.TypeShort: 2, packet.TypeInt24: 4, packet.TypeLong: 4, packet.TypeLongLong: 8}[t.idType]
	var id [8]byte
	if start := 1 + (t.columns+9)/8; t.idColumn == 1 && len(row) >= start+size { // behind the bitmap of NULLs
		copy(id[:], row[start:start+size])
	}
	return binary.LittleEndian.Uint64(id[:])
}
