// Package transport carries zero's traffic. It has the port that several protocols
// share, the frame server, and the client that finds the leader. Package wire defines
// the encoding, and package api defines the requests.
//
// # Port
//
// [Mux] routes a connection by its first bytes:
//
//	68 66    frames, for a [Server]
//	16       TLS, if configured; the first decrypted bytes then choose the protocol
//	ZRFT     Raft
//	ZBXD     Zabbix
//
// The mux closes and counts a connection that matches no protocol or is undecided 10 s
// after the accept. That time includes the TLS handshake.
//
// # Server
//
// The first frame sets a connection's purpose. It must be complete within 30 s of the
// accept.
//
//	op 0  plain clients' updates and queries, for [PlainOps]; each frame has 30 s
//	op 1  one frame, then the raw bytes of a relay, for a [TrafficHandler]
//	op 2  Hello, then an invoker; or raw bytes, for a Hello of type listen or target
//
// An op-0 client may send frames without waiting for answers. The server runs up to 64
// of them concurrently and answers in order. Only requests for the same section take
// effect in order. A client that needs more ordering waits for each answer.
//
// A bad frame, or an op or command that is not served, closes the connection without a
// reply. A refused Hello is answered first. Its code is 100 if the first request is
// malformed or no Hello, and otherwise the [HelloHandler]'s code. The server calls back
// only over a command connection (Hello metadata connection-type: command).
//
// With [Detours], a follower answers a Hello that has the metadata relay with "relays":
// true, and then copies all bytes to the leader and back. Its own Hello there has the type
// relayed, and the caller's address as origin.
//
// # Client
//
// When a request's outcome is unknown, [Client.Call] reports that and [Client.Query]
// retries. A [Session] retries with the same session and seq. [Client.Run] is link mode,
// for programs that the keepers call back.
//
// # Invariants
//
//   - A request that may have happened is repeated only as a Query or within a Session.
//   - Any error except api.ErrOutcomeUnknown is the keepers' answer, or means that the
//     Call or Write did not happen.
//   - One attempt follows at most 5 NotLeader answers, and no hint of an outdated term.
//   - Every wait, queue and number of connections has a bound; a call ends with its ctx.
//   - Serve, Run, Shutdown and Close return after the goroutines they own.
package transport
