// Package trust holds a fleet's certificates, their files, and the handshakes that prove them. It opens no socket.
//
// An [Authority] signs identities. A [Join] admits a new host. A [Holder] is one program's live credentials.
//
// A handshake needs only local files. It checks the chain, the fleet, the role and the roster. It checks no address and no date, except
// that a keeper refuses an expired operator or viewer. TLS alone proves nothing on a server's side: call [Holder.Peer].
package trust
