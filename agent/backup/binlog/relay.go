package binlog

import (
	"bytes"
	"hash/crc32"

	"github.com/zerokeeper/zero/transport/binlogevent"
)

// RelayHeader returns what must precede the stream's transactions in a relay log. begins means that nothing else does.
//
// The first file of a server's process has a start time, at which an applier drops all temporary tables. A later statement
// would then change the permanent table of the same name. So only the part at a file's top keeps that time.
func (r *Reader) RelayHeader(begins, top bool) []byte {
	const startTime = headerSize + 2 + 50
	format := bytes.Clone(r.header[len(magic):])
	if end := len(format) - crc32.Size; !top && end >= startTime+4 && le.Uint32(format[startTime:]) != 0 {
		le.PutUint32(format[startTime:], 0)
		le.PutUint32(format[end:], crc32.ChecksumIEEE(format[:end])) // this event has a checksum in every file
	}
	if begins {
		format = append([]byte(magic), format...)
	}
	switch {
	case !r.mySQL:
		return format
	case begins:
		return append(format, r.noPrevious()...)
	}
	return append(format, r.rotation()...)
}

// rotation returns a Rotate event. Each binary log counts sequence_number from 1, and MySQL 8.0's parallel applier accepts
// a lower number only after such an event. Nothing reads the file's name.
func (r *Reader) rotation() []byte {
	const artificial = 0x20
	return r.newEvent(binlogevent.Rotate, artificial, append(le.AppendUint64(nil, uint64(len(magic))), "archive.000001"...))
}

// noPrevious returns an empty Previous-GTIDs event. MySQL refuses a relay log whose first GTID precedes such an event.
func (r *Reader) noPrevious() []byte {
	const ignorable, emptySet = 0x80, 8
	return r.newEvent(binlogevent.PreviousGTIDs, ignorable, make([]byte, emptySet))
}

// newEvent builds an event that has no position in a binary log.
func (r *Reader) newEvent(kind byte, flags uint16, body []byte) []byte {
	h := binlogevent.HeaderOf(r.header[len(magic):]) // keeps the time and the server's id
	h.Type, h.Size, h.End, h.Flags = kind, uint32(headerSize+len(body)+r.trailer), 0, flags
	event := append(make([]byte, headerSize), body...)
	h.Put(event)
	if r.trailer > 0 {
		event = le.AppendUint32(event, crc32.ChecksumIEEE(event))
	}
	return event
}
