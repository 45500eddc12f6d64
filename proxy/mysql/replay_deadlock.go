package mysql

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/replay"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// errAsDeadlock begins with the server's own text, because frameworks such as Laravel retry on those words.
func errAsDeadlock(group string, why *replay.Refusal) *packet.Error {
	return packet.Errorf(codeDeadlock, "40001",
		"Deadlock found when trying to get lock; try restarting transaction (host group [%s]: it was rolled back by the loss of its server); not replayed: %s", group, why.Why)
}

// tellDeadlock answers a command in place of the server, if its transaction is gone and the client does not know that yet.
func (s *session) tellDeadlock(x *exchange) (answered bool, _ error) {
	if !s.recovery.DeadlockDue() {
		return false, nil
	}
	verdict, why := s.recovery.JudgeCommand(&x.Statement, x.Cmd.Complete && s.client.Pipelined(x.Cmd))
	switch verdict {
	case replay.Serve:
		return false, nil
	case replay.HangUp:
		return true, s.fatal(x.Cmd, errTransactionLost(s.group.Name, "not replayed: "+why.Why))
	case replay.Fail:
	}
	if x.Stmt != nil && x.Cmd.Executes() {
		x.Stmt.NoteTypes(x.Cmd)
	}
	x.Err = errAsDeadlock(s.group.Name, why)
	s.commits.KeepError(x.Err)
	return true, s.reject(x.Cmd, x.Err)
}

// statusForClient returns the flags of the proxy's own OK. Some connectors send no COMMIT unless these show a transaction.
func (s *session) statusForClient() uint16 {
	if s.recovery.DeadlockDue() {
		return s.state.Status() | packet.StatusInTrans
	}
	return s.state.Status()
}
