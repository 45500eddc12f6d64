package outcome

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const eofSize = 5

// endPacket is the OK or EOF packet that ends a result.
type endPacket struct {
	packet.OK
	head    byte
	eof     bool
	info    []byte   // with its length
	changes [][]byte // the entries of the session trackers, each with its type and length
}

func parseEnd(p []byte) (e endPacket, err error) {
	if e.head, e.eof = p[0], len(p) == eofSize; e.eof {
		e.OK, err = packet.ParseEOF(p)
		return e, err
	}
	if e.OK, err = packet.ParseOK(p); err != nil {
		return e, err
	}
	rest := p[len(e.payload()):]
	if e.Status&packet.StatusStateChanged == 0 || len(rest) == 0 {
		e.info = rest
		return e, nil
	}
	_, after, err := cutString(rest)
	e.info = rest[:len(rest)-len(after)]
	if err != nil || len(after) == 0 {
		return e, err
	}
	for rest, _, err = cutString(after); err == nil && len(rest) > 0; rest = after {
		_, after, err = cutString(rest[1:])
		e.changes = append(e.changes, rest[:len(rest)-len(after)])
	}
	return e, err
}

// cutString reads a string that begins with its length.
func cutString(p []byte) (value, rest []byte, _ error) {
	size, n, err := packet.ReadLenenc(p)
	if err != nil || size > uint64(len(p)-n) {
		return nil, nil, fmt.Errorf("%w: a string in an OK packet", packet.ErrMalformed)
	}
	return p[n : n+int(size)], p[n+int(size):], nil
}

func appendString(p, value []byte) []byte {
	return append(packet.AppendLenenc(p, uint64(len(value))), value...)
}

// addChanges adds what the trackers report with the commit, such as its GTID. A server orders the entries by their type.
// MySQL reports the state of an explicit transaction even with that tracker off, so those entries are dropped.
func (e *endPacket) addChanges(commit endPacket) {
	e.changes = slices.DeleteFunc(append(e.changes, commit.changes...), func(entry []byte) bool {
		return backend.TrackTransactions>>entry[0]&1 != 0
	})
	slices.SortStableFunc(e.changes, func(a, b []byte) int { return int(a[0]) - int(b[0]) })
	if len(e.changes) > 0 {
		e.Status |= packet.StatusStateChanged
	} else if !e.eof {
		e.Status &^= packet.StatusStateChanged
		if len(e.info) == 1 {
			e.info = nil // an empty text is sent only before changes
		}
	}
}

func (e *endPacket) payload() []byte {
	le, p := binary.LittleEndian, append(make([]byte, 0, 64), e.head)
	if e.eof {
		return le.AppendUint16(le.AppendUint16(p, e.Warnings), e.Status)
	}
	p = packet.AppendLenenc(packet.AppendLenenc(p, e.Affected), e.InsertID)
	p = append(le.AppendUint16(le.AppendUint16(p, e.Status), e.Warnings), e.info...)
	if len(e.changes) == 0 {
		return p
	}
	if len(e.info) == 0 {
		p = append(p, 0)
	}
	return appendString(p, slices.Concat(e.changes...))
}
