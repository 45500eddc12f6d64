// Package fsm is zero's replicated state machine. Only commands from the Raft log change the state.
//
// # Invariants
//
//   - Pure: the same commands in the same order give the same state and answers on every keeper.
//     The package uses no clock, I/O, randomness or map order. The leader puts times, ids and
//     random numbers into the command.
//   - Strict: an unknown type, version or field, or a wrong checksum, makes Apply fail and halts
//     the node. Skipping the entry would make this node diverge permanently. The proposer can
//     permit skipping with FlagIgnorable.
//   - Once: a command with a client session and sequence is applied once. A retry gets the stored
//     answer, even from another leader or after a snapshot.
//   - Compare-and-set: a switch's transition names the state, generation and term of its decision.
//     Any difference refuses the transition (R7).
//
// # Log entries
//
//	u8 format (1) | u16 type | u8 version | u8 flags | u32 CRC-32C | rest
//
// Integers are little-endian. The checksum covers all other bytes. rest is Header, then the
// command's struct, both encoded by package codec.
//
// Commands on sections and on tunnel clients may share an entry:
//
//	u8 format (2) | u16 n (2 or more) | n × (u32 length | entry of format 1)
//
// # Snapshots
//
//	"ZEROSNAP" | u8 format (1) | u64 length of the body | body | u32 CRC-32C
//
// The checksum covers all preceding bytes. The body holds the index and term, then the tables in
// the order of their numbers. Each table has its number, a row count, and the rows in key order.
// Tables added after the first release are omitted while they are empty.
package fsm
