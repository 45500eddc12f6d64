// Package mysql is the data plane. It relays the commands of MySQL and MariaDB clients to the
// primary of their host group, and holds writes during a switch.
//
// # The path of a command
//
// A [Server] runs one session, in one goroutine, for each client. The session:
//
//   - logs the client in, and tells it its server's status flags (clientauth.go, login_ok.go, flags.go);
//   - reads a command (session.go, dispatch.go) and classifies its text (package sqltext);
//   - sends a plain read to a replica, if its user has ReadSplit (split.go, internal/route);
//   - otherwise gets a ticket from the host group's gate, and a server connection (admit.go);
//   - sends the command and relays the answer (exchange.go, relay.go);
//   - records its state, to restore it on another server (state.go, restore.go, stmt.go, scope.go).
//
// Package packet holds the wire format, internal/link the buffered connection, and internal/backend a server connection with its login.
//
// # Invariants
//
//   - A command that may write or open a transaction needs a ticket of package gate. The session
//     keeps the ticket until the result is relayed and the server reports no open transaction.
//   - No write is executed twice. A write is retried only if no byte was sent, or if a read-only
//     server refused the write.
//   - A command that changes only its own connection is retried outside a transaction, if no byte
//     of an answer arrived.
//   - The OK of a write is relayed only under a live lease of the same primary (R12c). Otherwise
//     the OK waits for such a lease, or the client gets "outcome unknown".
//   - In a MySQL group, the OK of a commit is relayed only if the server was not shutting down (witness.go).
//   - The end of a lease aborts open transactions and running writes (R12d).
//   - Answers are relayed unchanged, except the statement id in the answer to a prepare.
//   - The size of a peer's input is checked before memory is allocated.
package mysql
