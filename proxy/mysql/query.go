package mysql

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// maxRows bounds the answer to a query of the proxy's own.
const maxRows = 1000

// query runs a query of the proxy's own. The connection stays usable after a *packet.Error and after packet.ErrMalformed.
func (b *backend) query(text string, columns int, timeout time.Duration) ([][][]byte, error) {
	if err := b.readWithin(timeout); err != nil {
		return nil, err
	}
	if err := b.write(packet.AppendQuery(nil, b.caps, text)); err != nil {
		return nil, err
	}
	_, rows, err := readRows(b, columns)
	return rows, err
}

// queryRow is query for an answer of one row.
func (b *backend) queryRow(text string, columns int, timeout time.Duration) ([][]byte, error) {
	return onlyRow(b.query(text, columns, timeout))
}

// readSingleRow reads one row of four columns, and the type of the first column.
func readSingleRow(b *backend) (kind byte, row [][]byte, err error) {
	kind, rows, err := readRows(b, 4)
	row, err = onlyRow(rows, err)
	return kind, row, err
}

func onlyRow(rows [][][]byte, err error) ([][]byte, error) {
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, fmt.Errorf("%w: %d rows instead of one", packet.ErrMalformed, len(rows))
	}
	return rows[0], nil
}

// readRows reads a result set, and the type of its first column. It consumes the whole answer even if a row is unusable.
func readRows(b *backend, columns int) (kind byte, rows [][][]byte, err error) {
	defer b.settle()
	payload, _, err := b.readPayload(maxCapturedSize)
	if err != nil {
		return 0, nil, brokenAnswer(err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return 0, nil, serverError(payload)
	}
	if n, _, err := packet.ReadLenenc(payload); err != nil || n != uint64(columns) {
		return 0, nil, brokenAnswer(packet.ErrMalformed)
	}
	for i := range definitions(b, columns) {
		if payload, _, err = b.readPayload(maxCapturedSize); err != nil {
			return 0, nil, brokenAnswer(err)
		}
		if i == 0 {
			if kind, err = packet.ColumnType(payload, b.extended); err != nil {
				return 0, nil, brokenAnswer(err)
			}
		}
	}
	var unusable error
	for {
		h, err := b.peek(peekRow)
		if err != nil {
			return 0, nil, brokenAnswer(err)
		}
		end := h.size > 0 && h.data[0] == packet.HeadEOF && h.size < packet.MaxPayload && (b.caps&packet.CapDeprecateEOF != 0 || h.size < 9)
		if payload = nil; end || h.size > maxCapturedSize {
			_, err = b.skipPacket(h)
		} else {
			payload, _, err = b.readPayload(maxCapturedSize)
		}
		switch {
		case err != nil:
			return 0, nil, brokenAnswer(err)
		case end:
			return kind, rows, unusable
		case len(payload) > 0 && payload[0] == packet.HeadERR: // such as max_statement_time: nothing follows
			return 0, nil, serverError(payload)
		}
		if row := packet.SplitRow(payload); len(row) == columns && len(rows) < maxRows {
			rows = append(rows, row)
		} else {
			unusable = fmt.Errorf("%w: a value is too long, or there are too many", packet.ErrMalformed)
		}
	}
}

// brokenAnswer hides packet.ErrMalformed, which callers tolerate. A partly read answer leaves the
// connection unusable.
func brokenAnswer(err error) error { return fmt.Errorf("answer not understood: %v", err) }

// quit sends COM_QUIT, so that the server counts no aborted connection. The caller closes the connection.
func (l *link) quit() {
	l.writeTimeout = 0
	_ = l.nc.SetWriteDeadline(soon())
	_ = l.write([]byte{1, 0, 0, 0, packet.ComQuit}) // it is closed in any case
}
