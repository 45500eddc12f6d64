package binlog

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
)

// changesSchema is a flag of a GTID.
const changesSchema = 32

// NextDDL reads a log from the offset of a transaction, and looks for a later transaction that changes the schema. It returns
// where the transactions before that one end, or else the log's size. It checks no checksum.
func NextDDL(log io.ReaderAt, offset, size int64) (int64, error) {
	in := bufio.NewReaderSize(io.NewSectionReader(log, offset, size-offset), window)
	opened := int64(-1) // if the last event began a later transaction of MySQL, the end of the one before
	for first, end := true, offset; offset < size; {
		b, _ := in.Peek(headerSize + 13) // the last event may be shorter
		if len(b) < headerSize || le.Uint32(b[9:]) < headerSize {
			return 0, fmt.Errorf("%w: no event at byte %d", ErrCorrupt, offset)
		}
		if b[4] == gtidEvent && len(b) > headerSize+12 {
			if !first && b[headerSize+12]&changesSchema != 0 {
				return end, nil
			}
			first = false
		}
		kind, length := b[4], int(le.Uint32(b[9:]))
		if opened >= 0 && kind == queryEvent {
			if query, _ := in.Peek(min(length, window)); !opensTransaction(query[headerSize:]) { // Discard reports a short event
				return opened, nil
			}
		}
		opened = -1
		if kind == untaggedEvent || kind == taggedEvent {
			if !first {
				opened = end
			}
			first = false
		}
		between := kind == formatEvent || kind == rotateEvent
		n, err := in.Discard(length)
		if err != nil {
			return 0, err
		}
		offset += int64(n)
		if !between {
			end = offset
		}
	}
	return size, nil
}

// opensTransaction reports whether a query's body is BEGIN or an XA statement. MySQL's GTIDs have no flag for the others.
func opensTransaction(body []byte) bool {
	if len(body) < 13 {
		return false
	}
	statement := body[min(13+int(le.Uint16(body[11:]))+int(body[8])+1, len(body)):]
	return bytes.HasPrefix(statement, []byte("BEGIN")) || bytes.HasPrefix(statement, []byte("XA "))
}
