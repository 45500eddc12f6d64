// Package mysql is the data plane. It relays the commands of MySQL and MariaDB clients to the
// primary of their host group, and holds writes during a switch.
//
// # The path of a command
//
// A [Server] runs one session, in one goroutine, for each client. A query passes through these files, in this order:
//
//  1. Login: session_login.go checks the user, and connects to the primary so that the OK has the server's status flags.
//  2. Waiting: session.go has the loop of commands, and idle.go waits for the next one.
//  3. Classification: dispatch.go asks package sqltext whether the text may write, and what it does to the session.
//  4. Routing: exchange.go sends a command to the primary. For a user with ReadSplit, split.go first decides
//     whether a replica may serve it, and split_read.go runs it there. split_transaction.go does both in a read-only transaction.
//  5. Admission: admit.go takes a ticket from the host group's gate for a write. This is where a switch holds it.
//  6. Connection: connect.go returns the session's connection. If the primary has changed, it opens or borrows
//     another (pool_borrow.go), and replays the session's state.
//  7. Relay: exchange.go sends the command, and relay.go passes the answer on. The final OK first passes the
//     checks of lease.go and commit_check.go.
//  8. State: afterAnswer in exchange.go records what the statement has changed, and releases the ticket unless a
//     transaction is open.
//
// If the server connection fails, failure.go decides between a retry and an error. refuse.go answers a command that was
// never sent. Between commands the session may give its connection back to the pool (pool_return.go), or read its hidden
// state for a switch (inspect.go).
//
// # The parts of a session
//
//   - internal/frontend is the client's connection, and internal/backend a server's. Both build on internal/link.
//   - internal/login speaks the handshake with the client.
//   - internal/state records, tracks, inspects and replays the session's state.
//   - internal/defaults keeps the global settings of its login, and internal/routines finds what its routines have left.
//   - internal/prepared holds the prepared statements.
//   - internal/replay records an open transaction, and runs it again after the loss of its server. replay.go connects it.
//   - internal/resend forbids another try after a KILL, or of a statement that may crash servers. resend.go connects it.
//   - internal/outcome marks commits, and decides those whose answer was lost (R40). marking.go connects it.
//   - control (session_control.go) is what other goroutines may touch: the server connection, the ticket and the idleState.
//   - borrower (pool_borrow.go) is the session's side of internal/pool.
//
// No part refers back to the session. Packages replay, outcome and snapshot act through it, by the adapters of adapters.go.
//
// Package packet holds the wire format, and internal/route chooses replicas.
// reader.go keeps a session of the reader port on a replica, and reader_guard.go keeps it from writing.
// feed.go hands a client that asks for the binary log to internal/feed.
//
// # Invariants
//
//   - A command that may write or open a transaction needs a ticket of package gate. The session
//     keeps the ticket until the result is relayed and the server reports no open transaction.
//   - No write is executed twice. A write is retried only if no byte was sent, or if a read-only
//     server refused the write. For a user with Replay, also if the first try is known to have left nothing behind.
//   - A command that changes only its own connection is retried outside a transaction, if no byte
//     of an answer arrived and internal/resend permits it.
//   - The OK of a write is relayed only under a live lease of the same primary (R12c). Otherwise
//     the OK waits for such a lease, or the client gets "outcome unknown".
//   - In a MySQL group, the OK of a commit is relayed only if the server was not shutting down (commit_check.go).
//   - The end of a lease pauses or aborts open transactions and running writes (R12d, long_work.go).
//   - Answers are relayed unchanged, except the statement id in the answer to a prepare.
//   - The size of a peer's input is checked before memory is allocated.
package mysql
