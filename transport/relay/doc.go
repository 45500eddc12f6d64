// Package relay moves bytes between two connections, and guards the addresses that a relay may dial.
//
// Each direction of a relay is in one of three states:
//
//   - Parked: the direction waits for bytes and holds no buffer.
//   - Copying: a small pooled buffer carries one read.
//   - Bulk: the last read was large. A pooled pipe carries the next one between sockets (splice). A large buffer
//     carries it between other connections.
//
// Pipes and large buffers are limited in number. A direction that gets neither copies instead.
package relay
