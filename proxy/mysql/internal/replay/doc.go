// Package replay keeps what it takes to run an open transaction again on another connection, and judges whether that is safe.
//
//   - A [Recovery] is one session's side of all this. The session tells it what happens, and phase.go names its phases.
//   - A [Journal] holds one session's state at the start of its transaction, and the commands since.
//   - A [Tap] digests an answer on its way to the client. In a second try it drops the part that the client already has.
//   - A [Catalog] knows the objects whose use may outlast a rollback. It is read only after a failure.
//   - [Shared] holds the proxy's bound on memory, its counters, and the order between replays and new work.
//   - A [Loss] describes the failed connection, and a [Run] replays its transaction through the session, which is its [Host].
//   - [Peers] holds new writes at the keepers' word. Only meanwhile does a replay force former times and ids (forcing.go).
//   - forced_id.go gives an INSERT its former id, and deadlock.go lets a session outlive a refusal.
package replay
