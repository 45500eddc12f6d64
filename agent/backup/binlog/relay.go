package binlog

import (
	"bytes"
	"hash/crc32"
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
	if !begins {
		return format
	}
	header := append([]byte(magic), format...)
	if r.mySQL {
		header = append(header, r.noPrevious()...)
	}
	return header
}

// noPrevious returns an empty Previous-GTIDs event. MySQL refuses a relay log whose first GTID precedes such an event.
func (r *Reader) noPrevious() []byte {
	const ignorable, emptySet = 0x80, 8
	event := bytes.Clone(r.header[len(magic):][:headerSize]) // keeps the time and the server's id
	event[4] = previousEvent
	le.PutUint32(event[9:], uint32(headerSize+emptySet+r.trailer))
	le.PutUint32(event[13:], 0)
	le.PutUint16(event[17:], ignorable)
	if event = append(event, make([]byte, emptySet)...); r.trailer > 0 {
		event = le.AppendUint32(event, crc32.ChecksumIEEE(event))
	}
	return event
}
