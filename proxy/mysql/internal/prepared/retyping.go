package prepared

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// On MySQL an execution can change the type of a parameter for later ones: after SET @a=? with a number, a string becomes a
// number too. Only an execution does that, so a new connection gets the types by repeating the earlier ones. That is safe
// for a statement without tables and functions. With a table, the server itself forgets the types at FLUSH TABLES.

const (
	maxRetypings     = 16
	maxRetypingBytes = 1 << 10 // of one execution
)

// retyping holds the executions that may have decided the types of a statement's parameters.
type retyping struct {
	executions [][]byte // payloads with types, each in another form than the one before
	form       string   // of the last
	off        bool     // the statement cannot be repeated, or has passed a bound
}

var (
	computes = regexp.MustCompile(`(?i)^\s*(SET|SELECT|DO)\b`)
	usesMore = regexp.MustCompile(`(?i)\b(FROM|TABLE|autocommit)\b|@@|\(`)
)

// onlyComputes reports whether the statement uses no table or function, and changes at most user variables.
func (st *Stmt) onlyComputes() bool {
	if bytes.Contains(st.Text, []byte("FROM")) || bytes.Contains(st.Text, []byte("from")) { // spares most statements the slower patterns
		return false
	}
	oneWithoutWrite := st.Info.Count == 1 && st.Info.Class <= sqltext.ClassRead && st.Info.Leaves == sqltext.LeftCounts
	return oneWithoutWrite && computes.Match(st.Text) && !usesMore.Match(st.Text) &&
		!slices.ContainsFunc(slices.Concat(st.Info.Effects...), func(e sqltext.Effect) bool { return !strings.HasPrefix(e.Key, "@") })
}

// formOf returns an execution's payload with its types, and what of it decides the server's types. It returns nil for an
// execution that cannot be repeated.
func (st *Stmt) formOf(cmd *frontend.Command) (payload []byte, form string) {
	if !cmd.Complete || len(cmd.Data) > maxRetypingBytes || !st.SelfContained(cmd) {
		return nil, ""
	}
	layout, _ := packet.ParseExecute(cmd.Data, st.Params, cmd.Caps)
	payload, types := cmd.Data, layout.Types
	if !layout.Bound {
		payload, types = packet.InsertTypes(cmd.Data, layout, st.types), st.types
	}
	key := slices.Clone(types)
	if !packet.EachParameter(payload, types, st.Params, cmd.Caps, func(i int, kind byte, value []byte) {
		const firstText = 15 // MYSQL_TYPE_VARCHAR
		key = fmt.Appendf(key, " %d", i)
		if (kind == packet.TypeDecimal || kind >= firstText) && bytes.IndexAny(bytes.TrimSpace(value), "+-.0123456789") == 0 {
			key = fmt.Appendf(key, "%q", value) // the server reads it as the number or the time that it spells
		}
	}) {
		return nil, ""
	}
	return payload, string(key)
}

// noteExecution records an execution on MySQL.
func (st *Stmt) noteExecution(cmd *frontend.Command) {
	r := &st.retyping
	if r.off = r.off || r.executions == nil && (st.Params == 0 || !st.onlyComputes()); r.off {
		return
	}
	switch payload, form := st.formOf(cmd); {
	case payload != nil && form == r.form:
	case payload == nil || len(r.executions) == maxRetypings:
		*r = retyping{off: true}
	default:
		r.executions, r.form = append(r.executions, slices.Clone(payload)), form
	}
}

// NeedsRetyping reports whether the statement, prepared anew, needs Retype before cmd. It does not if all executions are alike.
func (st *Stmt) NeedsRetyping(cmd *frontend.Command) bool {
	if n := len(st.retyping.executions); n != 1 {
		return n > 1
	}
	_, form := st.formOf(cmd)
	return form != st.retyping.form
}

// Retype repeats the earlier executions on b, and drops their answers. It returns only errors of the connection.
func (st *Stmt) Retype(b *backend.Conn) error {
	defer b.Settle()
	on := b.Stmt(st.ID)
	for _, payload := range st.retyping.executions {
		binary.LittleEndian.PutUint32(payload[1:5], on.ID)
		err := b.Write(packet.AppendPackets(nil, payload))
		if err == nil && on.Columns == 0 {
			_, _, err = b.ReadPayload(packet.MaxLoginPacket)
		} else if err == nil {
			_, _, err = b.ReadRows(on.Columns) // calls a binary row malformed, but consumes it
		}
		if _, refused := errors.AsType[*packet.Error](err); err != nil && !refused && !errors.Is(err, packet.ErrMalformed) {
			return fmt.Errorf("repeat an execution for its parameter types: %w", err)
		}
	}
	return nil
}
