package mysql

import "github.com/zerokeeper/zero/proxy/mysql/packet"

// MySQLError is an ERR packet from a server or from the proxy.
type MySQLError = packet.Error

// errOutcomeUnknown: the server connection ended between a write and its answer. The message avoids
// "lost connection", because frameworks such as Laravel retry on those words.
func errOutcomeUnknown(group, why string) *packet.Error {
	return packet.Errorf(packet.CodeOutcomeUnknown, packet.StateUnresolved,
		"outcome unknown: the statement may or may not have been executed (host group [%s]: %s)", group, why)
}

// errTransactionLost: the connection that carried an open transaction ended; the server rolls it back.
func errTransactionLost(group, why string) *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"Lost connection to server: the open transaction was rolled back (host group [%s]: %s)", group, why)
}

// errNotWritable reports a hold timeout or a full queue. The wording and code 1000 are compatible
// with zeroDB.
func errNotWritable(group string, why error) *packet.Error {
	return packet.Errorf(packet.CodeReadOnly, packet.StateGeneral,
		"code: 1000, host group [%s] is not writable: %v; nothing was executed, try again", group, why)
}

// errCountedOn turns the refusal of a statement into an error that ends the session.
func errCountedOn(refusal *packet.Error) *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"%s. The connection was closed, as statements sent behind this one may count on it: connect again", refusal.Message)
}

// errReadLost: a read got no complete answer and could not be retried.
func errReadLost(group, why string) *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"Lost connection to server during query (host group [%s]: %s)", group, why)
}

// errUserRemoved answers a command or login that had not reached a server when its user was removed.
func errUserRemoved() *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"Connection was closed: its user was removed from the configuration, or from its host group, or may no longer connect from this address")
}

func errRewound(group string) *packet.Error {
	return packet.Errorf(packet.CodeConnectionKilled, packet.StateConnectionFailure,
		"Connection was closed: host group [%s] was restored to an earlier time, and the statement was not executed", group)
}

func errUnreachable(group string, err error) *packet.Error {
	return packet.Errorf(packet.CodeCannotReach, packet.StateGeneral,
		"host group [%s]: cannot reach its writable server: %v; nothing was executed", group, err)
}

func errNoGroup(group string) *packet.Error {
	return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "host group [%s] is not configured on this proxy", group)
}

func errUnknownCommand(code byte) *packet.Error {
	return packet.Errorf(packet.CodeUnknownCommand, packet.StateConnectionFailure, "Unknown command %#02x", code)
}
