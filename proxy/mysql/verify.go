package mysql

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// leavingTimeout bounds a question to a server that may be dead.
const leavingTimeout = 500 * time.Millisecond

// verify compares the recorded state with the server's, where no tracker reports a difference. An
// OK packet's id need not be LAST_INSERT_ID(), and a trigger can assign a user variable by := or INTO.
// On MariaDB the client cannot notice the question, so it may be asked at any time outside a transaction.
func (s *session) verify(timeout time.Duration) {
	b := s.backend
	if !s.unverified || s.inTransaction() {
		return
	}
	s.unverified = false
	if b == nil || s.unmovable() != "" || b.severed(s.group.Gate) || !quiet(b.nc) {
		return
	}
	questions := []string{"@@last_insert_id&65535", "@@last_insert_id>>16&65535", "@@last_insert_id>>32&65535", "@@last_insert_id>>48"}
	var keys []string
	for key, r := range s.state.records {
		if key[0] == '@' && len(keys) < maxCaptured {
			name := userVariable(key)
			keys = append(keys, key)
			questions = append(questions, "CAST("+name+" AS BINARY)<=>CAST("+strings.TrimPrefix(r.text, "SET "+name+"=")+" AS BINARY)")
		}
	}
	evaluate := b.evaluate
	if !s.verifiesUnnoticed() {
		evaluate = b.selectValues
		s.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	}
	answers, err := evaluate(questions, timeout)
	if err != nil {
		s.log.Debug("cannot verify the session's state", "address", b.primary.Address, "error", err)
		if _, refused := errors.AsType[*packet.Error](err); !refused && !errors.Is(err, errUnsupported) {
			s.loseBackend()
		}
		return
	}
	if s.state.left.present&(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 {
		s.state.setInsertID(answers[0] | answers[1]<<16 | answers[2]<<32 | answers[3]<<48)
	}
	for i, key := range keys {
		if answers[4+i] == 0 {
			s.unread = append(s.unread, key)
		}
	}
}

// verifiesUnnoticed reports whether verify leaves the client's counts and warnings alone. MySQL computes no variable when it prepares.
func (s *session) verifiesUnnoticed() bool { return s.backend == nil || !s.backend.mysql8 }

// selectValues is evaluate by a query.
func (b *backend) selectValues(expressions []string, timeout time.Duration) ([]uint64, error) {
	row, err := b.queryRow("SELECT CAST(("+strings.Join(expressions, ") AS BINARY) v,CAST((")+") AS BINARY) v LIMIT 1", len(expressions), timeout)
	if err != nil {
		return nil, err
	}
	values := make([]uint64, len(row))
	for i, text := range row {
		if values[i], err = strconv.ParseUint(string(text), 10, 16); err != nil {
			return nil, fmt.Errorf("%w: %w", errUnsupported, err)
		}
	}
	return values, nil
}

// userVariable returns the SQL name of the user variable with the given key.
func userVariable(key string) string { return "@" + sqltext.QuoteName(key[1:]) }

// evaluate returns the values of constant expressions, each from 0 to 65535. A query would overwrite
// ROW_COUNT() and FOUND_ROWS(). evaluate only prepares a statement, whose column lengths are the values.
func (b *backend) evaluate(expressions []string, timeout time.Duration) (values []uint64, err error) {
	defer b.settle()
	if err := b.readWithin(timeout); err != nil {
		return nil, err
	}
	text := "SELECT REPEAT(X'00',1+(" + strings.Join(expressions, ")) v,REPEAT(X'00',1+(") + ")) v"
	if err := b.write(packet.AppendPackets(nil, append([]byte{packet.ComStmtPrepare}, text...))); err != nil {
		return nil, err
	}
	payload, _, err := b.readPayload(packet.MaxLoginPacket)
	if err != nil {
		return nil, err
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		return nil, serverError(payload)
	}
	var st stmt
	if params, columns, err := st.prepared(b, head{data: payload}); err != nil || params != 0 || columns != len(expressions) {
		return nil, fmt.Errorf("%w: answer to prepare % x", packet.ErrMalformed, payload)
	}
	for range definitions(b, len(expressions)) {
		if payload, _, err = b.readPayload(packet.MaxLoginPacket); err != nil {
			return nil, err
		}
		if n := packet.ColumnLength(payload); n >= 1 && n <= 1<<16 {
			values = append(values, uint64(n-1))
		}
	}
	if err := b.closeStatement(st.server); err != nil {
		return nil, err
	}
	if len(values) != len(expressions) {
		return nil, fmt.Errorf("%w: the server does not compute lengths when it prepares", errUnsupported)
	}
	return values, nil
}

// closeStatement sends COM_STMT_CLOSE, which has no answer.
func (b *backend) closeStatement(id uint32) error {
	return b.write(packet.AppendPacket(nil, 0, binary.LittleEndian.AppendUint32([]byte{packet.ComStmtClose}, id)))
}
