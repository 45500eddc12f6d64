package mysql

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// dispatch serves one command.
func (s *session) dispatch(ctx context.Context, c *command) error {
	if s.belief.quoting && (c.code() == packet.ComQuery || c.code() == packet.ComStmtPrepare) {
		if err := s.keepQuoting(c); err != nil {
			return err
		}
	}
	switch c.code() {
	case packet.ComQuit:
		return errSessionOver
	case packet.ComQuery:
		return s.query(ctx, c)
	case packet.ComStmtPrepare:
		return s.stmtPrepare(ctx, c)
	case packet.ComStmtExecute, packet.ComStmtFetch, packet.ComStmtReset:
		return s.stmtCommand(ctx, c)
	case packet.ComStmtBulkExecute:
		if s.extended&packet.ExtBulk == 0 {
			return s.unknownCommand(c)
		}
		return s.stmtCommand(ctx, c)
	case packet.ComStmtSendLongData:
		return s.stmtLongData(c)
	case packet.ComStmtClose:
		return s.stmtClose(c)
	case packet.ComPing:
		return s.ping(c)
	case packet.ComInitDB:
		use := &sqltext.Analysis{Class: sqltext.ClassSession, Count: 1, CountedOn: true, Effects: [][]sqltext.Effect{{{Kind: sqltext.EffUse, Key: string(c.body())}}}}
		return s.exchange(ctx, &exchange{cmd: c, info: use, read: relayOne})
	case packet.ComFieldList:
		return s.exchange(ctx, &exchange{cmd: c, info: sqltext.InfoRead, read: relayFields})
	case packet.ComProcessInfo:
		return s.exchange(ctx, &exchange{cmd: c, info: sqltext.InfoRead, read: relayResults})
	case packet.ComStatistics:
		return s.exchange(ctx, &exchange{cmd: c, info: sqltext.InfoSession, read: relayOne})
	case packet.ComDebug:
		return s.exchange(ctx, &exchange{cmd: c, info: sqltext.InfoRead, read: relayOne})
	case packet.ComCreateDB, packet.ComDropDB, packet.ComRefresh:
		return s.exchange(ctx, &exchange{cmd: c, info: sqltext.InfoWrite, read: relayOne})
	case packet.ComSetOption:
		return s.setOption(ctx, c)
	case packet.ComResetConnection:
		return s.resetConnection(ctx, c)
	case packet.ComChangeUser:
		return s.changeUser(ctx, c)
	case packet.ComProcessKill:
		return s.processKill(ctx, c)
	case packet.ComBinlogDump, packet.ComTableDump, packet.ComConnectOut, packet.ComRegisterSlave, packet.ComBinlogDumpGTID:
		return s.reject(c, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure,
			"Replication does not go through the proxy: connect to the server itself"))
	case packet.ComShutdown:
		return s.reject(c, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure,
			"The proxy does not shut servers down: connect to the server itself"))
	default:
		return s.unknownCommand(c)
	}
}

func (s *session) unknownCommand(cmd *command) error {
	return s.reject(cmd, packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure, "Unknown command %#02x", cmd.code()))
}

// classify analyses the text of a COM_QUERY or COM_STMT_PREPARE.
func (s *session) classify(cmd *command, text []byte) *sqltext.Analysis {
	info := sqltext.Classify(text, s.noBackslash(), !cmd.complete, s.srv.functionsOf(s.group.Greeting))
	if !cmd.complete && s.caps&packet.CapMultiStmts != 0 && info.Unseen == "" {
		info.Unseen = "a very long query" // more statements may follow the part that was read
		info.Dynamic = true
	}
	return info
}

// query serves COM_QUERY.
func (s *session) query(ctx context.Context, cmd *command) error {
	text, ok := packet.QueryText(cmd.body(), s.caps)
	if !ok {
		return s.reject(cmd, packet.Errorf(packet.CodeMalformed, packet.StateGeneral,
			"Malformed communication packet: the query attributes cannot be read, or are longer than %d bytes", s.srv.cfg.MaxBufferedBytes))
	}
	info := s.classify(cmd, text)
	if k := info.Kill; k != nil && isProxyID(k.ID) {
		return s.kill(ctx, cmd, uint32(k.ID), k.Query)
	}
	s.statement = exchange{cmd: cmd, info: info, read: relayResults}
	return s.timed(ctx, &s.statement, s.shapeOf(cmd, text))
}

// ping answers COM_PING in the proxy, so that pools keep their connections through a switch. A session
// that has lost a transaction or unmovable state gets an error. So does one that could get no server connection.
func (s *session) ping(cmd *command) error {
	if b := s.backend; b != nil && !link.Quiet(b.Net) {
		inTx, reason := s.inTransaction(), s.unmovable()
		s.loseBackend()
		s.release()
		switch {
		case inTx:
			return s.fatal(cmd, errTransactionLost(s.group.Name, "the server closed the connection"))
		case reason != "":
			return s.fatal(cmd, errUnmovable(s.group.Name, reason))
		}
	}
	if e := s.pingThroughOutage(); e != nil {
		return s.fatal(cmd, e)
	}
	if err := s.skipCommand(cmd); err != nil {
		return err
	}
	return s.sendOK(cmd.seq)
}

// fatal answers a command with an error and ends the session.
func (s *session) fatal(cmd *command, e *packet.Error) error {
	if err := s.reject(cmd, e); err != nil {
		return err
	}
	return fmt.Errorf("%w: %w", errSessionOver, e)
}

// setOption serves COM_SET_OPTION, which turns multiple statements on (0) and off (1).
func (s *session) setOption(ctx context.Context, cmd *command) error {
	x := &exchange{cmd: cmd, info: sqltext.InfoSession, read: relayOne}
	option := cmd.body()
	if len(option) >= 2 {
		option = option[:2:2]
	} else {
		option = []byte{0xff, 0xff} // the server reports the error
	}
	which := binary.LittleEndian.Uint16(option)
	err := s.exchange(ctx, x)
	if err == nil && x.err == nil && x.sent {
		switch which { // for the next server connection
		case 0:
			s.caps |= packet.CapMultiStmts
		case 1:
			s.caps &^= packet.CapMultiStmts
		}
	}
	return err
}

// resetConnection serves COM_RESET_CONNECTION, which clears all session state except the current
// database.
func (s *session) resetConnection(ctx context.Context, cmd *command) error {
	role := s.state.records["role"]
	usable := s.backend != nil && link.Quiet(s.backend.Net)
	if usable && !s.inTransaction() {
		if primary, _, known := s.group.Gate.Current(); !known || !s.backend.Primary.Same(primary) {
			usable = false
		}
	}
	if usable {
		x := &exchange{cmd: cmd, info: sqltext.InfoSession, read: relayOne}
		err := s.perform(s.backend, x)
		if err == nil && x.err == nil {
			s.state.reset()
			s.state.afterReset(role)
			s.backend.Tracking, s.backend.Values, s.unverified, s.unread = backend.Tracking{}, nil, false, nil
			s.stmts, s.backend.Stmts, s.longBytes = nil, nil, 0
			if b := s.backend; b.MySQL8 {
				if err := b.MendAutocommitFlag(); err != nil {
					return err
				}
				s.status = b.Status
			}
			s.start = start{flags: s.status & backend.SessionFlags}
			return s.concluded(s.backend, x)
		}
		if err == nil || x.began {
			s.loseBackend()
			return fmt.Errorf("%w: reset of the connection failed: %v %v", errSessionOver, err, x.err)
		}
	}
	// No server connection is worth keeping. A new connection is equivalent to a reset.
	s.forget()
	s.state.afterReset(role)
	if err := s.skipCommand(cmd); err != nil {
		return err
	}
	if err := s.connectEarly(ctx); err != nil {
		s.log.Debug("the server refuses a session after its reset; its next statement tries again", "user", s.user.Name, "error", err)
	}
	return s.sendOK(cmd.seq)
}

// forget drops the server connection and all session state except the current database.
func (s *session) forget() {
	s.leaveBackend()
	s.release()
	s.dropNext()
	s.state.reset()
	s.stmts, s.longBytes = nil, 0
	s.connected = false
	s.belief = belief{}
	s.presume()
}
