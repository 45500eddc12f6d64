package packet

import "fmt"

// Error codes that the proxy sends or acts on. The proxy never sends 2000 to 2999, which belong to
// client libraries. MariaDB's library treats such a packet as malformed and hides its message.
const (
	CodeConCount           = 1040
	CodeHandshake          = 1043
	CodeAccessDenied       = 1045
	CodeUnknownCommand     = 1047
	CodeServerShutdown     = 1053
	CodeNoSuchThread       = 1094
	CodeNotOwner           = 1095
	CodeUnknownError       = 1105
	CodeHostBlocked        = 1129
	CodePacketTooLarge     = 1153
	CodeUnknownVariable    = 1193
	CodeOutcomeUnknown     = 1180 // ER_ERROR_DURING_COMMIT
	CodeTooManyUserConns   = 1203
	CodeUnknownStmt        = 1243
	CodeReadOnly           = 1290
	CodeQueryInterrupted   = 1317
	CodeCannotReach        = 1429 // ER_CONNECT_TO_FOREIGN_DATA_SOURCE
	CodeTooManyStmts       = 1461
	CodeMalformed          = 1835 // ER_MALFORMED_PACKET
	CodeConnectionKilled   = 1927
	CodeSessionKilled      = 3169
	CodeIdleTooLong        = 4031 // MySQL's ER_CLIENT_INTERACTION_TIMEOUT
	StateGeneral           = "HY000"
	StateConnectionFailure = "08S01" // drivers and pools discard a connection after class 08
	StateUnresolved        = "08007" // of the SQL standard: transaction resolution unknown
)

// Error is an ERR packet from a server or from the proxy.
type Error struct {
	Code    uint16
	State   string // SQLSTATE, five characters; empty if the packet carried none
	Message string
}

// Error implements error, in the form in which the command-line client prints it.
func (e *Error) Error() string {
	if e.State == "" {
		return fmt.Sprintf("ERROR %d: %s", e.Code, e.Message)
	}
	return fmt.Sprintf("ERROR %d (%s): %s", e.Code, e.State, e.Message)
}

// ParseERR reads the payload of an ERR packet. The message may be cut short by the caller.
func ParseERR(p []byte) (*Error, error) {
	if len(p) < 3 || p[0] != HeadERR {
		return nil, fmt.Errorf("%w: ERR packet of %d bytes", ErrMalformed, len(p))
	}
	e := &Error{Code: uint16(p[1]) | uint16(p[2])<<8}
	p = p[3:]
	if len(p) >= 6 && p[0] == '#' {
		e.State, p = string(p[1:6]), p[6:]
	}
	e.Message = string(p)
	return e, nil
}

// AppendERR appends the payload of an ERR packet. Without a state it is the form used before the greeting.
func AppendERR(b []byte, e *Error) []byte {
	b = append(b, HeadERR, byte(e.Code), byte(e.Code>>8))
	if e.State != "" {
		b = append(b, '#')
		b = append(b, e.State...)
	}
	return append(b, e.Message...)
}

func Errorf(code uint16, state, format string, args ...any) *Error {
	return &Error{Code: code, State: state, Message: fmt.Sprintf(format, args...)}
}
