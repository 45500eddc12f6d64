// Package mysql runs an agent's operations on the local database server: inspect, fence, wait for a position, promote
// and follow.
//
// # Invariants
//
//   - The package knows no stamps, leases or roles. It executes, reports, and refuses operations that would lose data.
//   - Only a promotion makes a server writable. Promote checks its Permit before and after (R14), and yields to a
//     concurrent SetReadOnly (ErrFencedMeanwhile).
//   - A session that waits for a semi-sync acknowledgement is never killed, and no demotion releases it. Either would
//     commit a transaction that no replica has.
//   - AcknowledgeReceived acknowledges only GTIDs that the replica has received, and nothing after StopReceiving.
//   - An unapplied relay log is kept while a promotion may need it.
//   - A statement without an answer has an unknown outcome (ErrUnknown). State shows the result.
//   - Every operation is idempotent.
//   - Every statement has a deadline, and connections are few.
//   - No password appears in a log or an error.
//
// The server is MariaDB 10.6 or later, or MySQL 8.0.33 or later. It has GTIDs and at most one source. [Server] forwards
// each operation to the flavor of the server that greeted. This package is the released front of
// agent/internal/database, whose DESIGN.md explains the SQL.
package mysql
