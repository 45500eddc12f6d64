package mysql

import (
	"errors"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// codeNeedsPrivilege is what a server answers to an ordinary account that sets sql_log_bin, so tools expect it.
const codeNeedsPrivilege = 1227 // ER_SPECIFIC_ACCESS_DENIED_ERROR

var (
	errLogBinOff = packet.Errorf(codeNeedsPrivilege, "42000",
		"Access denied; the proxy lets sql_log_bin be set only to 1, because replicas and backups would miss the writes: load a dump with `zeroctl load`")
	errLogBinLeftOff = packet.Errorf(codeNeedsPrivilege, "42000",
		"Access denied; an earlier statement has turned sql_log_bin off, so replicas and backups would miss this write. "+
			"The session is closed, and any open transaction was rolled back: load a dump with `zeroctl load`")
)

// turnsLogBinOff reports whether a command's text shows that it turns sql_log_bin off. It leaves the user variables to guardLogBin.
func (s *session) turnsLogBinOff(x *exchange) bool {
	use := s.state.LogBinUse(&x.Statement, outcome.TextOf(&s.state, &x.Statement).SQL)
	if x.Prepares == nil { // otherwise their values at the execution count
		x.logBin = use
	}
	return use.Off
}

// guardLogBin precedes each try of a command, and refuses what only the server b can show to be unlogged. Unless it has answered,
// an error is b's.
func (s *session) guardLogBin(b *backend.Conn, x *exchange) (answered bool, _ error) {
	in := s.state.Inspector(b, s.group.Gate)
	if off, err := in.LogBinLeftOff(&x.Statement); err != nil {
		return false, err
	} else if off {
		return true, s.fatal(x.Cmd, errLogBinLeftOff)
	}
	if off, err := in.TurnsLogBinOff(x.logBin); !off || err != nil {
		return false, err
	}
	return true, errors.Join(s.settleTicket(b), s.reject(x.Cmd, errLogBinOff))
}
