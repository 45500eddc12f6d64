package backend

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// MaxRows bounds the answer to a query of the proxy's own.
const MaxRows = 1000

const maxRowSize = 1 << 20 // bytes

// Query runs a query of the proxy's own. The connection stays usable after a *packet.Error and after packet.ErrMalformed.
func (b *Conn) Query(text string, columns int, timeout time.Duration) ([][][]byte, error) {
	if err := b.ReadWithin(timeout); err != nil {
		return nil, err
	}
	if err := b.Write(packet.AppendQuery(nil, b.Caps, text)); err != nil {
		return nil, err
	}
	_, rows, err := b.ReadRows(columns)
	return rows, err
}

// QueryRow is Query for an answer of one row.
func (b *Conn) QueryRow(text string, columns int, timeout time.Duration) ([][]byte, error) {
	return OnlyRow(b.Query(text, columns, timeout))
}

// Exec runs a statement of the proxy's own that returns no rows.
func (b *Conn) Exec(text string, timeout time.Duration) error {
	if err := b.ReadWithin(timeout); err != nil {
		return err
	}
	_, err := b.RunAll([]string{text})
	return err
}

// Type is the type of a column.
type Type struct {
	Code     byte // such as packet.TypeLongLong
	Unsigned bool
}

// typeOf reads a column's definition, which ends with two bytes of flags and three other bytes.
func (b *Conn) typeOf(definition []byte) (Type, error) {
	const unsignedFlag = 0x20
	code, err := packet.ColumnType(definition, b.Extended)
	if err != nil {
		return Type{}, err
	}
	return Type{Code: code, Unsigned: definition[len(definition)-5]&unsignedFlag != 0}, nil
}

// ReadSingleRow reads one row of four columns, and the type of the first column.
func (b *Conn) ReadSingleRow() (kind Type, row [][]byte, err error) {
	kind, rows, err := b.ReadRows(4)
	row, err = OnlyRow(rows, err)
	return kind, row, err
}

func OnlyRow(rows [][][]byte, err error) ([][]byte, error) {
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, fmt.Errorf("%w: %d rows instead of one", packet.ErrMalformed, len(rows))
	}
	return rows[0], nil
}

// ReadRows reads a result set, and the type of its first column. It consumes the whole answer even if a row is unusable.
func (b *Conn) ReadRows(columns int) (kind Type, rows [][][]byte, err error) {
	defer b.Settle()
	b.Recounted = true
	payload, _, err := b.ReadPayload(maxRowSize)
	if err != nil {
		return Type{}, nil, brokenAnswer(err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return Type{}, nil, ServerError(payload)
	}
	if n, _, err := packet.ReadLenenc(payload); err != nil || n != uint64(columns) {
		return Type{}, nil, brokenAnswer(packet.ErrMalformed)
	}
	for i := range b.Definitions(columns) {
		if payload, _, err = b.ReadPayload(maxRowSize); err != nil {
			return Type{}, nil, brokenAnswer(err)
		}
		if i == 0 {
			if kind, err = b.typeOf(payload); err != nil {
				return Type{}, nil, brokenAnswer(err)
			}
		}
	}
	var unusable error
	for {
		h, err := b.Peek(1)
		if err != nil {
			return Type{}, nil, brokenAnswer(err)
		}
		end := h.Size > 0 && h.Data[0] == packet.HeadEOF && h.Size < packet.MaxPayload && (b.Caps&packet.CapDeprecateEOF != 0 || h.Size < 9)
		payload = nil
		if end || h.Size > maxRowSize {
			_, err = b.SkipPacket(h)
		} else {
			payload, _, err = b.ReadPayload(maxRowSize)
		}
		switch {
		case err != nil:
			return Type{}, nil, brokenAnswer(err)
		case end:
			return kind, rows, unusable
		case len(payload) > 0 && payload[0] == packet.HeadERR: // such as max_statement_time: nothing follows
			return Type{}, nil, ServerError(payload)
		}
		if row := packet.SplitRow(payload); len(row) == columns && len(rows) < MaxRows {
			rows = append(rows, row)
		} else {
			unusable = fmt.Errorf("%w: a value is too long, or there are too many", packet.ErrMalformed)
		}
	}
}

// brokenAnswer hides packet.ErrMalformed, which callers tolerate. A partly read answer leaves the
// connection unusable. A failure of the connection stays as it is, because it shows whether the client's statement, which may
// have been sent behind this query, has lost a server.
func brokenAnswer(err error) error {
	if _, network := errors.AsType[net.Error](err); network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	return fmt.Errorf("answer not understood: %v", err)
}

// RunAll sends statements that return no rows, in one write, and reads all answers. It returns the first statement that the server
// refused, with a *packet.Error. After any other error the connection is unusable.
func (b *Conn) RunAll(texts []string) (refused string, first error) {
	return b.RunTolerating(texts, nil)
}

// RunTolerating is RunAll, except that it passes over the refusals for which tolerate reports true. tolerate may be nil.
func (b *Conn) RunTolerating(texts []string, tolerate func(text string) bool) (refused string, first error) {
	b.Warned = false
	if len(texts) == 0 {
		return "", nil
	}
	var out []byte
	for _, text := range texts {
		out = packet.AppendQuery(out, b.Caps, text)
		b.Recounted = b.Recounted || strings.HasPrefix(text, "DO ") || strings.HasPrefix(text, "SELECT ")
	}
	if err := b.Write(out); err != nil {
		return texts[0], err
	}
	return b.readAll(texts, tolerate)
}

// readAll reads the answers for RunAll.
func (b *Conn) readAll(texts []string, tolerate func(text string) bool) (refused string, first error) {
	defer b.Settle()
	for _, text := range texts {
		payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
		if err != nil {
			return text, err
		}
		if len(payload) > 0 && payload[0] == packet.HeadERR {
			if first == nil && (tolerate == nil || !tolerate(text)) {
				refused, first = text, ServerError(payload)
			}
			continue
		}
		ok, err := packet.ParseOK(payload)
		if err != nil {
			return text, err
		}
		b.Status = ok.Status & SessionFlags
		b.Warned = ok.Warnings > 0 || b.Warned && b.MariaDB // MariaDB keeps them until a statement uses a table
	}
	return refused, first
}

// ServerError reads an ERR packet.
func ServerError(payload []byte) error {
	e, err := packet.ParseERR(payload)
	if err != nil {
		return brokenAnswer(err)
	}
	return e
}
