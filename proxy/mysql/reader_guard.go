package mysql

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Nothing of the reader port may write, even if its server is or becomes the primary. Three rules see to that:
//
//   - The proxy refuses what plainly writes, or opens a transaction READ WRITE.
//   - Every statement begins in a read-only transaction, so the server refuses the writes of its functions and views. A SET can
//     undo that for later statements, so the proxy repeats it after anything but a plain read.
//   - A script is a command of several statements, such as CALL. It could undo that between two of them. So it runs inside
//     an XA transaction, which is read-only, and which it cannot end. A replica's read_only is not enough, because MariaDB lets
//     a routine write there if its definer is an administrator.

// readerGuard is what the proxy has done to a reader's server connection.
type readerGuard struct {
	readOnly *backend.Conn // its next transaction is known to be read-only
	enclosed *backend.Conn // has a script's XA transaction, which with autocommit=0 is the client's until that ends it
	xid      string
}

// errReaderPort keeps the words of a server's refusal that frameworks look for.
func errReaderPort(detail string) *packet.Error {
	return packet.Errorf(packet.CodeReadOnly, packet.StateGeneral, "This is the reader port, running with the --read-only option: %s", detail)
}

// writesAtReader reports whether a command must not reach a server from the reader port.
func (s *session) writesAtReader(x *exchange) bool {
	if s.reader == nil || x.Info.Class < sqltext.ClassBegin {
		return false
	}
	t := outcome.TextOf(&s.state, &x.Statement)
	if x.Info.Class == sqltext.ClassBegin {
		statements, sure := t.Mode.Words(t.SQL)
		if !sure {
			return strings.Contains(sqltext.LowerASCII(t.SQL), "write")
		}
		return slices.ContainsFunc(statements, func(words []string) bool { return words[0] == "start" && slices.Contains(words, "write") })
	}
	if statements, _ := t.Mode.Words(t.SQL); len(statements) == 1 && statements[0][0] == "flush" { // its lock would stop the applier
		return true
	}
	return x.Info == sqltext.InfoWrite || t.Mode.PlainlyLogs(t.SQL, func(string) bool { return false })
}

// singleStatements are the first words of statements that run no other, except within their own transaction.
var singleStatements = []string{
	"select", "with", "values", "table", "show", "describe", "desc", "explain", "help", "check", "checksum", "do", "handler", "use",
	"commit", "rollback", "savepoint", "release", "prepare", "deallocate", "lock", "unlock", "kill", "get", "create", "drop",
}

// readsWholeAtReader reports whether to read all of a text that exceeds the buffer. Its unread part could hold further statements,
// so it would count as a script, which cannot run inside a transaction or LOCK TABLES. Only a single packet's size is known.
func (s *session) readsWholeAtReader(cmd *frontend.Command) bool {
	if s.reader == nil || cmd.Complete || cmd.Size >= min(packet.MaxPayload, s.srv.cfg.MaxPacketBytes) {
		return false
	}
	hasText := cmd.Code() == packet.ComQuery || cmd.Code() == packet.ComStmtPrepare
	return hasText && (s.state.InTransaction() || s.state.LocksTables())
}

func (s *session) isScript(x *exchange) bool {
	switch code := x.Cmd.Code(); {
	case code != packet.ComQuery && code != packet.ComStmtExecute && code != packet.ComStmtBulkExecute:
		return false
	case x.Info.Count > 1 || x.Info.Dynamic:
		return true
	case x.Info.Class <= sqltext.ClassBegin:
		return false
	}
	t := outcome.TextOf(&s.state, &x.Statement)
	statements, sure := t.Mode.Words(t.SQL)
	if !sure || len(statements) != 1 {
		return true
	}
	words := statements[0]
	plainSet := words[0] == "set" && !slices.Contains(words, "statement")
	return !plainSet && !slices.Contains(singleStatements, words[0])
}

// onlyAsksForWarnings reports whether a command reads no table, and needs the warnings that a SET would clear on MySQL.
func (s *session) onlyAsksForWarnings(x *exchange) bool {
	if x.Info.Reads&sqltext.LeftWarnings == 0 || x.Info.Class > sqltext.ClassRead {
		return false
	}
	t := outcome.TextOf(&s.state, &x.Statement)
	statements, sure := t.Mode.Words(t.SQL)
	return sure && len(statements) == 1 && !slices.Contains(statements[0], "from")
}

// guardReader precedes each try of a reader's command. A *packet.Error refuses the command.
func (s *session) guardReader(b *backend.Conn, x *exchange) error {
	g := &s.reader.guard
	if g.enclosed == b && s.endsTransaction(x) {
		if err := g.leaveXA(b); err != nil {
			return err
		}
	}
	if g.readOnly != b && !s.onlyAsksForWarnings(x) {
		if err := b.Exec("SET SESSION TRANSACTION READ ONLY", s.srv.cfg.ReadTimeout); err != nil {
			return fmt.Errorf("make the session read-only: %v", err) // not wrapped: a refusal is not the answer to the client's command
		}
		g.readOnly = b
	}
	if g.enclosed == b || !s.isScript(x) {
		return nil
	}
	xid := rand.Text()
	err := b.Exec("XA START '"+xid+"'", s.srv.cfg.ReadTimeout)
	if _, refused := errors.AsType[*packet.Error](err); refused {
		return errReaderPort("CALL, EXECUTE, multi-statement queries and queries of 16 MiB or more cannot run here inside a transaction or LOCK TABLES, so COMMIT first")
	}
	g.enclosed, g.xid = b, xid
	return err
}

// endsTransaction reports whether a command is one statement that ends the open transaction, which it cannot do to one of XA.
func (s *session) endsTransaction(x *exchange) bool {
	t := outcome.TextOf(&s.state, &x.Statement)
	statements, _ := t.Mode.Words(t.SQL)
	if len(statements) != 1 {
		return false
	}
	switch words := statements[0]; words[0] {
	case "rollback":
		return !slices.Contains(words, "to")
	case "set":
		return slices.Contains(words, "autocommit")
	default:
		return x.Info.Class == sqltext.ClassBegin || words[0] == "commit" || words[0] == "lock"
	}
}

// leaveXA rolls the XA transaction back. After a deadlock the server refuses XA END, and still wants the rollback.
func (g *readerGuard) leaveXA(b *backend.Conn) error {
	end := "XA END '" + g.xid + "'"
	g.enclosed, g.readOnly = nil, nil
	if _, err := b.RunTolerating([]string{end, "XA ROLLBACK '" + g.xid + "'"}, func(text string) bool { return text == end }); err != nil {
		return fmt.Errorf("end the XA transaction of a script: %v", err) // not wrapped: a refusal is not the answer to the client's command
	}
	return nil
}

// endReaderCommand follows the last try of a reader's command.
func (s *session) endReaderCommand(x *exchange) {
	g := &s.reader.guard
	if x.Info.Class != sqltext.ClassRead || x.Info.Announces || x.Err != nil || s.state.RanHiddenCode() {
		g.readOnly = nil
	}
	b := g.enclosed
	if b == nil || b != s.ctl.backend || b.Busy {
		g.enclosed = nil
		return
	}
	if !s.state.Autocommit() { // the next statement needs the same snapshot
		return
	}
	if err := s.endScript(b); err != nil {
		s.log.Debug("cannot end a script of the reader port", "address", b.Primary.Address, "error", err)
		s.ctl.end(stopKilled)
	}
}

func (s *session) endScript(b *backend.Conn) error {
	if b.MySQL8 {
		s.state.LoseWarnings()
	}
	if err := s.reader.guard.leaveXA(b); err != nil {
		return err
	}
	if err := s.state.LearnStatus(b); err != nil {
		return err
	}
	return s.settleTicket(b)
}
