// Package tunnel defines the messages between a tunnel client and a node.
//
// # Command tunnel
//
// The command tunnel is op 2 inside TLS 1.3, with the ALPN name "zero-tunnel". It has no Hello. Bodies are JSON.
// A node ignores the case of a request's name. A client sends these two-way requests, in this order:
//
//	name                   terminal-id  body             answer
//	/client/register       empty        RegisterRequest  Identity     only without an identity
//	/client/standby        clientId     LoginRequest     nothing      only on a spare tunnel
//	/client/login          clientId     LoginRequest     LoginAnswer  once for each tunnel
//	/client/transfer/list               nothing          Listing      after the login and each /client/changed
//	/client/listening                   Ports            nothing      when ports open or fail; an older node does not know it
//
// A user who has a tunnel id and its auth code sends only /user/connect, with a ConnectRequest.
//
// The metadata terminal-id and connection-type state who opens the tunnel. The node closes a tunnel that breaks
// these rules, or that shows no valid token within five seconds.
//
// The node sends these calls after the first /client/transfer/list. A /client/kick may come earlier.
//
//	/client/changed       one-way  nothing   the listing has changed
//	/transfer/target/out  one-way  Demand    dial one connection of the type target
//	/client/token         two-way  NewToken  store the token, then answer
//	/client/kick          two-way  Goodbye   the login has ended; answer, and the node closes the tunnel
//
// A spare tunnel gets /client/changed when the client's login has ended. The client then probes the node of that login.
//
// The newest login of a client wins. Its epoch is its index in the keepers' log.
//
// # Certificates
//
// A client knows each node by the fingerprint of the node's own key, which never rotates. A client that pins the fleet's CA
// gets an unknown node's fingerprint with /node/fingerprint, on a tunnel that offers [FleetALPN]. Nodes offer that name to each other too.
//
// # Stream connections
//
// Streams use the pooled connections of package stream. Such a connection starts with a JSON [Hello] and proves the
// login's key. The node accepts the connection only while the command tunnel lives.
// A target dials each connection for one listening client, and names that client as the terminal.
// Each stream starts with an [Open]. Integers are little-endian, and Binary is a u32 length and that many bytes.
//
//	u64 epoch | u64 created | u8 hops | Binary transfer | Binary network | Binary address | Binary source | Binary local
//
// The last field is optional. A reader ignores further bytes, so that later versions can add fields.
package tunnel
