package binlogcut

import (
	"bytes"
	"io"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/gtid"
)

// stride is the least distance between two offsets of transactionStarts, and the size of its reads.
const stride = 256 << 10

// excerpt returns a binary log that has the header, and the events between two offsets.
func excerpt(log *atrest.Log, header []byte, from, to int64) io.Reader {
	return io.MultiReader(bytes.NewReader(header), log.Events(from, to))
}

// skipShared returns the offset of a transaction near the log's end that the primary has, or else of the first event after
// the header. Decoding each transaction of a full log would take many seconds.
func skipShared(log *atrest.Log, header []byte, end int64, primary gtid.Set) (int64, error) {
	first := int64(len(header))
	starts, err := transactionStarts(log, first, end)
	if err != nil {
		return 0, err
	}
	for _, at := range slices.Backward(starts) {
		r, err := binlog.NewReader(excerpt(log, header, at, end))
		if err != nil {
			return 0, err
		}
		if t, err := r.Peek(); err == nil && t.MySQL.In(primary) { // the caller meets an error again, and judges it
			return at, nil
		}
	}
	return first, nil
}

// transactionStarts follows the sizes in the events' headers, and returns a GTID event's offset for about each stride.
// It stops at an impossible size.
func transactionStarts(log *atrest.Log, at, end int64) (starts []int64, _ error) {
	buffer, due := make([]byte, stride), at
	for end-at >= binlogevent.HeaderSize {
		block := buffer[:min(stride, end-at)]
		if _, err := log.ReadAt(block, at); err != nil {
			return nil, err
		}
		for len(block) >= binlogevent.HeaderSize {
			h := binlogevent.HeaderOf(block)
			kind, size := h.Type, int64(h.Size)
			if size < binlogevent.HeaderSize {
				return starts, nil
			}
			if at >= due && (kind == binlogevent.GTID || kind == binlogevent.TaggedGTID) {
				starts, due = append(starts, at), at+stride
			}
			at, block = at+size, block[min(size, int64(len(block))):]
		}
	}
	return starts, nil
}
