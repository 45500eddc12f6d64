package backend

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Evaluate returns the values of constant expressions, each from 0 to 65535. A query would overwrite
// ROW_COUNT() and FOUND_ROWS(). Evaluate only prepares a statement, whose column lengths are the values.
func (b *Conn) Evaluate(expressions []string, timeout time.Duration) (values []uint64, err error) {
	defer b.Settle()
	if err := b.ReadWithin(timeout); err != nil {
		return nil, err
	}
	text := "SELECT REPEAT(X'00',1+(" + strings.Join(expressions, ")) v,REPEAT(X'00',1+(") + ")) v"
	if err := b.Write(packet.AppendPackets(nil, append([]byte{packet.ComStmtPrepare}, text...))); err != nil {
		return nil, err
	}
	payload, _, err := b.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return nil, err
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return nil, ServerError(payload)
	}
	st, err := ParsePrepared(payload)
	if err != nil || st.Params != 0 || st.Columns != len(expressions) {
		return nil, fmt.Errorf("%w: answer to prepare % x", packet.ErrMalformed, payload)
	}
	for range b.Definitions(len(expressions)) {
		if payload, _, err = b.ReadPayload(packet.MaxLoginPacket); err != nil {
			return nil, err
		}
		if n := packet.ColumnLength(payload); n >= 1 && n <= 1<<16 {
			values = append(values, uint64(n-1))
		}
	}
	if err := b.closeStatement(st.ID); err != nil {
		return nil, err
	}
	if len(values) != len(expressions) {
		return nil, fmt.Errorf("%w: the server does not compute lengths when it prepares", ErrUnsupported)
	}
	return values, nil
}

// SelectValues is Evaluate by a query.
func (b *Conn) SelectValues(expressions []string, timeout time.Duration) ([]uint64, error) {
	row, err := b.QueryRow("SELECT CAST(("+strings.Join(expressions, ") AS BINARY) v,CAST((")+") AS BINARY) v LIMIT 1", len(expressions), timeout)
	if err != nil {
		return nil, err
	}
	values := make([]uint64, len(row))
	for i, text := range row {
		if values[i], err = strconv.ParseUint(string(text), 10, 16); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnsupported, err)
		}
	}
	return values, nil
}
