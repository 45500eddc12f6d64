// Package distance measures the round-trip time to other hosts. Timeouts grow with it, and the keepers prefer near servers.
//
// On Linux the figure is the least that the kernel has seen on a connection. The peer's kernel answers without its
// process, so a busy database server is as near as an idle one.
package distance
