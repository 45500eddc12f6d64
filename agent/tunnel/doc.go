// Package tunnel is the tunnel client of zeroctl and zeroagent.
//
// A client registers once and keeps its identity in client.json. It logs in at one node, and keeps a standby tunnel to another.
// When its node drains or falls silent, the client logs in elsewhere before it gives up the old login.
// Listening ports and running TCP streams outlive a login.
//
// A client probes its node closely only while streams start. An idle client hears from its standby's node that its own is lost.
// Every connection to a node follows HTTPS_PROXY and NO_PROXY. Targets are dialled directly.
//
// The nodes say where the client listens and what it dials. The client's own allow-lists limit both.
package tunnel
