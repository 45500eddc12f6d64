// Package link makes every client and listener between zero's programs.
//
//	from          to          carries                    made by
//	keeper        keeper      Raft                       Network.DialRaft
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
// A program with an identity in Network.Trust dials with TLS, and a port judges each caller by its certificate and the fleet's mode.
// A daemon calls [Network.OpenTrust] before it opens its data directory, and then runs [Network.KeepTrust]. Besides the files of
// package trust, the daemon's trust directory holds:
//
//	joined     the digest of the join secret that gave the identity
//	tls-only   empty; the daemon began with a join file and an empty data directory
//	revoked    a keeper's word that the identity is revoked, until a keeper accepts the daemon again
//
// Beside that directory, trust.closed says that the fleet requires mTLS. It is empty, or holds an api.Roster in JSON.
//
// Tunnel clients and nodes dial on their own, because they have their own TLS, identities and socket options.
// The ports for other software are not links: MySQL, HTTP, gRPC and Zabbix.
package link
