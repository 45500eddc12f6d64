// Package stream carries the byte streams and datagrams of tunnels over pooled connections.
//
// A connection carries one stream at a time, so the kernel does the flow control and no stream delays another.
// One end of a connection opens streams (Pool), and the other end serves them (Server). Either end may have dialled.
//
// # Handshake
//
// The handshake is the same inside TLS and on a plain connection. All integers are little-endian.
//
//	dialler:  Magic | nonce [16] | length u16 | hello
//	acceptor: nonce [16] | proof [32]
//	dialler:  proof [32]
//
// A proof is an HMAC-SHA256 of the sender's role, the use of TLS, the first message and the acceptor's nonce.
// After its handshake, a plain connection has neither secrecy nor integrity.
//
// # Chunks
//
//	kind u8 | length u24 | stream u32 | payload
//
// Streams count from 1 on each connection. A chunk with another stream's number ends the connection.
//
//	kind        sender  payload
//	1 ready     server  connection id [16]; the first chunk, with stream 0
//	2 open      opener  length u16 | header | first data
//	3 pending   server  none; the open has arrived, and its answer takes longer
//	4 accept    server  none
//	5 refuse    server  code u8 | reason; ends the stream, of which no byte reached a target
//	6 data      both    bytes, or one datagram
//	7 fin       both    none
//	8 reset     both    reason
//	9 recall    opener  connection id [16] | stream u32; takes the place of a stream
//	10 verdict  server  u8: 1 if the recall succeeded
//	11 offer    opener  u8: 1 if the chunk has passed a bridge
//	12 flight   both    bytes of a TLS handshake
//	13 sealed   both    none; the sender's last chunk in the hop's TLS
//
// Each direction of an accepted stream ends with exactly one fin or reset. The connection is then free again.
// An end that must abort after its fin closes the connection.
//
// # Seal
//
// A seal replaces the TLS sessions of all hops by one session between the stream's ends. A bridge then splices the
// bytes and keeps no TLS state. Kinds 11 to 13 travel only on hops that have negotiated ALPNSeal.
//
// If the offer has passed a bridge, the server starts a TLS 1.3 handshake as the client, after 4 MiB or 15 seconds.
// The whole handshake travels inside the hops' TLS, which authenticates it. A seal therefore still trusts the bridges.
// Data flows meanwhile. A direction that ends or stalls before its last flight leaves the stream unsealed.
//
// After the handshake, each end sends a sealed chunk. The records of the new session follow directly on the socket.
// They carry data, fin and reset chunks with stream 0. The connections of a sealed stream close with that stream.
//
// # Parking
//
// A stream that is older than 15 seconds parks each direction that is silent for 2 seconds. A parked direction has no
// goroutine until its socket is readable. A connection closes with its stream if that stream has outlived its handler.
//
// # Recall
//
// An open without an answer may have arrived or not, so repeating it could deliver its data twice.
// The opener first recalls the open over another connection. The recall succeeds if the server has not taken the open.
// The server then never takes that open, and the opener repeats it.
//
// A restarted server remembers no opens. A header must therefore name something that ends with the process, such as a login.
package stream
