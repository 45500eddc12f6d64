// Package relay moves bytes between two TCP connections, and guards the addresses that a relay may dial.
//
// A relay has no goroutine. It takes its sockets away from Go's runtime, and one of a few pollers moves its bytes.
// Each direction of a relay is in one of three states:
//
//   - Waiting: the direction holds no buffer.
//   - Copying: a small pooled buffer carries one read.
//   - Splicing: the last read was large, so a pooled pipe carries the next read inside the kernel.
//
// Pipes are limited in number. A direction that gets no pipe copies instead.
//
// No system call here blocks, so the calls bypass Go's scheduler. The scheduler hands the processor to another thread
// after 20 µs in an ordinary call, and that costs more than the call.
//
// A [Listener] hands sockets to [Forward] before Go's runtime knows them.
// [Direct], [Copy] and [Park] serve callers that read in goroutines of their own.
//
// All of that needs Linux. Other systems get only what a client needs, with a goroutine for each direction.
// The build tag portable selects that code on Linux, so that tests can run it.
package relay
