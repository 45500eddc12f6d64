// Package resolve connects to host names, and uses a name's last good addresses while DNS fails.
//
// Every connection asks DNS first, so a name that moves is followed. The process keeps the answers in memory, for all its
// links together. An address may have gone to another host since, so the caller checks who answers: see [Dialer.Proves].
//
// A database server proves itself by server_id, hostname, port, datadir and server_uuid, and an agent's own server by a local
// address. Other peers show a certificate, token, key, cluster id or name; an agent without mTLS gets the token before it gives
// its name. An unproved address is not used after "no such host". Another server at the primary's address fails a probe only
// after "no such host", because silent DNS is no evidence of a dead primary.
package resolve
