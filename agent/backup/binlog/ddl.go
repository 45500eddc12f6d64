package binlog

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/transport/binlogevent"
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
		if len(b) < headerSize || binlogevent.HeaderOf(b).Size < headerSize {
			return 0, fmt.Errorf("%w: no event at byte %d", ErrCorrupt, offset)
		}
		h := binlogevent.HeaderOf(b)
		kind, length := h.Type, int(h.Size)
		if kind == binlogevent.MariaDBGTID && len(b) > headerSize+12 {
			if !first && b[headerSize+12]&changesSchema != 0 {
				return end, nil
			}
			first = false
		}
		if opened >= 0 && kind == binlogevent.Query {
			if query, _ := in.Peek(min(length, window)); !opensTransaction(query[headerSize:]) { // Discard reports a short event
				return opened, nil
			}
		}
		opened = -1
		if kind == binlogevent.GTID || kind == binlogevent.TaggedGTID {
			if !first {
				opened = end
			}
			first = false
		}
		between := kind == binlogevent.FormatDescription || kind == binlogevent.Rotate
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
	_, _, statement := binlogevent.SplitQuery(body, false)
	return bytes.HasPrefix(statement, []byte("BEGIN")) || bytes.HasPrefix(statement, []byte("XA "))
}
