// Package relay moves bytes between two TCP connections, and guards the addresses that a relay may dial.
//
// Each direction of a relay is in one of three states:
//
//   - Parked: the direction waits for bytes and holds no buffer.
//   - Copying: a small pooled buffer carries one read.
//   - Splicing: the last read was large, so a pooled pipe carries the next read inside the kernel.
//
// Pipes are limited in number. A direction that gets no pipe copies instead.
package relay
