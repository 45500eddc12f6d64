// Package pool shares a bounded number of connections to one server. It does no I/O: a caller opens and resets the
// connection of its [Slot].
//
// A slot is in use, resting or idle. A resting slot still belongs to its owner, who pays nothing to use it again. The
// pool recalls a resting slot when another caller needs it, or when it has rested for long. The owner then puts it back,
// or lets it rest as [Kept] if nobody needs it.
//
// # Invariants
//
//   - No more slots exist than the limit, except after the limit was lowered.
//   - A connection goes only to a caller with the key under which it was put back.
//   - Callers of a full pool are served in the order of their arrival.
package pool
