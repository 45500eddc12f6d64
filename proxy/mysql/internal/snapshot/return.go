package snapshot

import (
	"context"
	"io"

	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const codeDeadlock = 1213

func (t *Step) ownCommand(data []byte, info *sqltext.Analysis) *state.Statement {
	return &state.Statement{Cmd: &frontend.Command{Complete: true, Caps: t.Command.Cmd.Caps, Data: data}, Info: info}
}

func (t *Step) ownQuery(text string, info *sqltext.Analysis) *state.Statement {
	return t.ownCommand(packet.AppendQuery(nil, t.Command.Cmd.Caps, text)[packet.HeaderSize:], info)
}

// TryReturn repeats the replica's reads on the primary. If each answer is the same, it leaves the replica and reports true.
func (t *Step) TryReturn(ctx context.Context) bool {
	tx := t.Tx
	if len(tx.Reads) > 0 && state.MayNoticeReads(t.State, t.Command) {
		var left state.Interlude
		t.onConnection(func(rs state.Restorer) (err error) { left, err = rs.BeginInterlude(t.Command); return err })
		defer t.onConnection(func(rs state.Restorer) error { return rs.EndInterlude(left) })
	}
	for ; len(tx.Reads) > 0; tx.Reads = tx.Reads[1:] {
		read := tx.Reads[0]
		y := t.ownCommand(read.Command, sqltext.InfoRead)
		if y.Stmt = read.Stmt; y.Stmt != nil { // the client may have closed its own
			y.Stmt.ID = t.State.Prepared.NewID()
		}
		var sum Sum
		if !t.Session.OnPrimary(ctx, y, &sum) {
			return false
		}
		if sum.Value != read.Sum {
			tx.Strand("rows that it has read were changed just as it began")
			break
		}
	}
	if tx.Stranded != "" {
		return false
	}
	tx.End()
	return true
}

// onConnection runs work on the primary's connection, and closes that after an error.
func (t *Step) onConnection(work func(state.Restorer) error) {
	if t.Session.Stopped() {
		return
	}
	if b := t.Session.Primary(); b != nil && work(t.State.Restorer(b)) != nil {
		b.Busy = true
		_ = b.Net.Close() // the next statement reports the loss
	}
}

// mustReturn is TryReturn for a command that needs the primary's snapshot. If that snapshot contradicts what the client has
// seen, the transaction ends as after a deadlock, which applications know how to retry.
func (t *Step) mustReturn(ctx context.Context, why route.Reason) {
	if t.TryReturn(ctx) || t.Session.Stopped() {
		return
	}
	y := t.ownQuery(rollback, sqltext.Mode{}.Classify([]byte(rollback), false, nil))
	if !t.Session.OnPrimary(ctx, y, io.Discard) {
		return
	}
	e := packet.Errorf(codeDeadlock, "40001", "The read-only transaction was rolled back: it must move from a replica to the primary (reason: %s), "+
		"but %s; try restarting transaction", why, t.Tx.Stranded)
	t.Router.OnPrimary(route.Conflict)
	t.Session.Fail(e, y.Err != nil)
}

const rollback = "ROLLBACK AND NO CHAIN NO RELEASE"

// undoAnchor ends the transaction that the anchor has opened with autocommit off, before the primary repeats a first read
// that has failed. A server takes no snapshot for some errors, such as an unknown column. The client's next read
// must then not find the anchor's older snapshot. The ROLLBACK uses up a SET TRANSACTION, so that is sent again.
func (t *Step) undoAnchor(ctx context.Context) {
	for _, text := range append([]string{rollback}, state.PendingTransaction(t.State)...) {
		y := t.ownQuery(text, t.State.Mode().Classify([]byte(text), false, nil))
		if !t.Session.OnPrimary(ctx, y, io.Discard) {
			return
		}
		if y.Err != nil {
			t.Session.Fail(y.Err, true)
			return
		}
	}
}
