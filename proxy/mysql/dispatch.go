package mysql

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// dispatch serves one command.
func (s *session) dispatch(ctx context.Context, c *frontend.Command) error {
	if s.login.QuotedByGreeting(c) {
		if err := s.keepQuoting(); err != nil {
			return err
		}
	}
	if s.readsWholeAtReader(c) {
		if err := s.client.ReadWhole(c); err != nil {
			return fmt.Errorf("client: %w", err)
		}
	}
	switch c.Code() {
	case packet.ComQuit:
		return errSessionOver
	case packet.ComQuery:
		return s.query(ctx, c)
	case packet.ComStmtPrepare:
		return s.stmtPrepare(ctx, c)
	case packet.ComStmtExecute, packet.ComStmtFetch, packet.ComStmtReset:
		return s.stmtCommand(ctx, c)
	case packet.ComStmtBulkExecute:
		if s.client.Extended&packet.ExtBulk == 0 {
			return s.reject(c, errUnknownCommand(c.Code()))
		}
		return s.stmtCommand(ctx, c)
	case packet.ComStmtSendLongData:
		return s.stmtLongData(c)
	case packet.ComStmtClose:
		s.state.Prepared.Close(c, s.ctl.backend)
		return nil // the command has no answer
	case packet.ComPing:
		return s.ping(c)
	case packet.ComInitDB:
		use := &sqltext.Analysis{Class: sqltext.ClassSession, Count: 1, CountedOn: true, Effects: [][]sqltext.Effect{{{Kind: sqltext.EffUse, Key: string(c.Body())}}}}
		return s.exchange(ctx, newExchange(c, use, answerOne).keepingWarnings())
	case packet.ComFieldList:
		return s.exchange(ctx, newExchange(c, sqltext.InfoRead, answerRows)) // the columns end as rows do
	case packet.ComProcessInfo:
		return s.exchange(ctx, newExchange(c, sqltext.InfoRead, answerResults))
	case packet.ComStatistics:
		return s.exchange(ctx, newExchange(c, sqltext.InfoSession, answerOne).keepingWarnings())
	case packet.ComDebug:
		return s.exchange(ctx, newExchange(c, sqltext.InfoRead, answerOne))
	case packet.ComCreateDB, packet.ComDropDB, packet.ComRefresh:
		return s.exchange(ctx, newExchange(c, sqltext.InfoWrite, answerOne))
	case packet.ComSetOption:
		return s.setOption(ctx, c)
	case packet.ComResetConnection:
		s.commits = outcome.Session{}
		return s.resetConnection(ctx, c)
	case packet.ComChangeUser:
		s.commits = outcome.Session{}
		return s.changeUser(ctx, c)
	case packet.ComProcessKill:
		return s.processKill(ctx, c)
	case packet.ComRegisterSlave, packet.ComBinlogDump, packet.ComBinlogDumpGTID:
		return s.serveReader(ctx, c)
	case packet.ComTableDump, packet.ComConnectOut:
		return s.reject(c, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure,
			"Replication does not go through the proxy: connect to the server itself"))
	case packet.ComShutdown:
		return s.reject(c, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure,
			"The proxy does not shut servers down: connect to the server itself"))
	default:
		return s.reject(c, errUnknownCommand(c.Code()))
	}
}

// query serves COM_QUERY.
func (s *session) query(ctx context.Context, cmd *frontend.Command) error {
	text, ok := cmd.QueryText()
	if !ok {
		return s.reject(cmd, packet.Errorf(packet.CodeMalformed, packet.StateGeneral,
			"Malformed communication packet: the query attributes cannot be read, or are longer than %d bytes", s.srv.cfg.MaxBufferedBytes))
	}
	info := s.classify(cmd, text)
	if k := info.Kill; k != nil && isProxyID(k.ID) {
		return s.kill(ctx, cmd, uint32(k.ID), k.Query)
	}
	if info.Reads&sqltext.LeftWarnings != 0 {
		if answer := s.inspector().SavedWarnings(text); answer != nil && cmd.Complete {
			return s.client.Write(answer)
		}
	}
	s.statement = *newExchange(cmd, info, answerResults)
	if s.user.ReadBinlog {
		s.overhearOffsets(&s.statement, text)
	}
	return s.timed(ctx, &s.statement, s.shapeOf(cmd, text))
}

// classify analyses the text of a COM_QUERY or COM_STMT_PREPARE.
func (s *session) classify(cmd *frontend.Command, text []byte) *sqltext.Analysis {
	info := s.state.Mode().Classify(text, !cmd.Complete, s.srv.functionsOf(s.group.Greeting))
	if !cmd.Complete && s.client.Caps&packet.CapMultiStmts != 0 && info.Unseen == "" {
		info.Unseen = "a very long query" // more statements may follow the part that was read
		info.Dynamic = true
	}
	return info
}

// ping answers COM_PING in the proxy, so that pools keep their connections through a switch. A session
// that has lost a transaction or unmovable state gets an error. So does one that could get no server connection.
func (s *session) ping(cmd *frontend.Command) error {
	if b := s.ctl.backend; b != nil && !link.Quiet(b.Net) {
		inTx, reason := s.state.InTransaction(), s.state.Unmovable()
		s.loseBackend()
		s.ctl.releaseTicket()
		switch {
		case inTx && s.recoverLoss(nil, errServerGone):
		case inTx:
			return s.fatal(cmd, errTransactionLost(s.group.Name, "the server closed the connection"))
		case reason != "":
			return s.fatal(cmd, state.ErrUnmovable(s.group.Name, reason))
		}
	}
	if s.ctl.backend == nil && s.state.Connected() { // the connection may have gone while the session was idle
		if reason := s.state.Unmovable(); reason != "" {
			return s.fatal(cmd, state.ErrUnmovable(s.group.Name, reason))
		}
	}
	if e := s.pingThroughOutage(); e != nil {
		return s.fatal(cmd, e)
	}
	return s.sendOK(cmd)
}

// setOption serves COM_SET_OPTION, which turns multiple statements on (0) and off (1).
func (s *session) setOption(ctx context.Context, cmd *frontend.Command) error {
	x := newExchange(cmd, sqltext.InfoSession, answerOne).keepingWarnings()
	option := cmd.Body()
	if len(option) >= 2 {
		option = option[:2:2]
	} else {
		option = []byte{0xff, 0xff} // the server reports the error
	}
	which := binary.LittleEndian.Uint16(option)
	err := s.exchange(ctx, x)
	if err == nil && x.Err == nil && x.sent {
		switch which { // for the next server connection
		case 0:
			s.client.Caps |= packet.CapMultiStmts
		case 1:
			s.client.Caps &^= packet.CapMultiStmts
		}
	}
	return err
}
