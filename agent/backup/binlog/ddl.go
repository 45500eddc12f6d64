package binlog

import (
	"bufio"
	"fmt"
	"io"
)

// changesSchema is a flag of a GTID.
const changesSchema = 32

// NextDDL reads a log from the offset of a transaction, and looks for a later transaction that changes the schema. It returns
// where the transactions before that one end, or else the log's size. It checks no checksum.
func NextDDL(log io.ReaderAt, offset, size int64) (int64, error) {
	in := bufio.NewReaderSize(io.NewSectionReader(log, offset, size-offset), window)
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
		between := b[4] == formatEvent
		n, err := in.Discard(int(le.Uint32(b[9:])))
		if err != nil {
			return 0, err
		}
		if offset += int64(n); !between {
			end = offset
		}
	}
	return size, nil
}
