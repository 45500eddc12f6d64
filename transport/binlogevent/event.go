package binlogevent

import "encoding/binary"

// HeaderSize is the size of a Header, in bytes.
const HeaderSize = 19

// The types of events. Those from 160 on are MariaDB's.
const (
	Query              = 2
	Stop               = 3
	Rotate             = 4
	FormatDescription  = 15
	XID                = 16
	LoadQuery          = 18
	TableMap           = 19
	Incident           = 26
	Heartbeat          = 27
	Ignorable          = 28
	RowsQuery          = 29 // MySQL's AnnotateRows
	WriteRows          = 30
	UpdateRows         = 31
	DeleteRows         = 32
	GTID               = 33 // MySQL's; its body begins with a byte of flags, the UUID and the number
	AnonymousGTID      = 34
	PreviousGTIDs      = 35
	XAPrepare          = 38
	PartialUpdateRows  = 39
	TransactionPayload = 40
	Heartbeat2         = 41
	TaggedGTID         = 42
	AnnotateRows       = 160
	Checkpoint         = 161
	MariaDBGTID        = 162
	GTIDList           = 163
	StartEncryption    = 164
	CompressedQuery    = 165
	RowsFragment       = 172 // a piece of a large row event, from MariaDB 12.3 on
)

var le = binary.LittleEndian

// Header begins every event.
type Header struct {
	Time   uint32 // unix seconds
	Type   byte
	Server uint32 // the server_id that first logged the event
	Size   uint32 // with the header and any checksum
	End    uint32 // the offset after the event in its binary log
	Flags  uint16
}

// HeaderOf reads the first HeaderSize bytes, which must exist.
func HeaderOf(event []byte) Header {
	b := (*[HeaderSize]byte)(event)
	return Header{le.Uint32(b[:]), b[4], le.Uint32(b[5:]), le.Uint32(b[9:]), le.Uint32(b[13:]), le.Uint16(b[17:])}
}

// Put overwrites the first HeaderSize bytes.
func (h Header) Put(event []byte) {
	le.PutUint32(event, h.Time)
	event[4] = h.Type
	le.PutUint32(event[5:], h.Server)
	le.PutUint32(event[9:], h.Size)
	le.PutUint32(event[13:], h.End)
	le.PutUint16(event[17:], h.Flags)
}

// SplitQuery splits the body of a query event, or with load that of LOAD DATA, into its status variables, its default database and
// its statement. All are nil if the body ends before the statement begins.
func SplitQuery(body []byte, load bool) (status, database, statement []byte) {
	const databaseSizeAt, statusSizeAt, loadFields = 8, 11, 13
	statusAt := 13
	if load {
		statusAt += loadFields
	}
	if len(body) < statusAt {
		return nil, nil, nil
	}
	databaseAt := statusAt + int(le.Uint16(body[statusSizeAt:]))
	statementAt := databaseAt + int(body[databaseSizeAt]) + 1 // the name ends with a zero
	if statementAt > len(body) {
		return nil, nil, nil
	}
	return body[statusAt:databaseAt], body[databaseAt : statementAt-1], body[statementAt:]
}
