// Package link makes every client and listener between zero's programs.
//
//	from          to          carries                    made by
//	keeper        keeper      Raft                       Network.Dial
//	keeper        keeper      requests                   Network.Keepers
//	agent, proxy  leader      heartbeats, orders, rows   Network.Leader
//	zeroctl       keeper      requests                   Network.Keepers
//	proxy         keeper      reads for Zabbix reports   Network.Keepers
//	zeroctl       keeper      op 0 of the benchmark      Network.Dial
//	proxy         keeper      op 0 of plain clients      Network.DialAs
//	agent, proxy  agent       failsafe                   Network.Peers
//	agent         agent       clones                     Network.Dial
//	zeroctl       frame port  a service's bytes          Network.DialFramePort
//
// Keepers and agents listen with [Network.Listen], and proxies with [Network.ListenFramePort].
// A library that needs a link gets Dial or a listener in its configuration.
//
// Tunnel clients and nodes dial on their own, because they have their own TLS, identities and socket options.
// The ports for other software are not links: MySQL, HTTP, gRPC and Zabbix.
package link
