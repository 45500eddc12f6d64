// Package node is the server side of the tunnels. A node logs clients in and routes their streams.
// Package tunnel defines the messages.
//
// # Ownership
//
// The keepers decide which node owns a client. A node compares each of its logins with the directory, and ends a
// login that the directory no longer shows. A new login never waits for the old owner.
//
// # Routing
//
// A stream names a transfer. Only the transfer's listener may open the stream, and the directory supplies the target.
// The node forwards the stream if another node owns the target. An open is repeated only if no byte reached a target.
//
// A node also opens the ports of transfers without a listening client. A user who has shown an auth code opens streams
// of an unstored transfer, which leads to any target that the client allows.
//
// # Failures
//
// A node cannot tell an outage of the keepers from its own isolation. It keeps serving, refuses logins and asks its
// clients to try other nodes. The clients of an isolated node move. During an outage they stay.
//
// A node that was paused for longer than its TTL fences itself: it opens no stream until the leader has answered.
// The fence also ends after a further TTL without an answer. A target refuses a stream for any login but its own.
//
// A running TCP stream outlives its login. Deleting the transfer or kicking one of its clients cuts the stream.
// So does the login of another process of that client. The node that holds the old process's connections cuts them.
//
// # HTTP
//
// A response during an upload is relayed at once, and the HTTP/1 connection closes after the upload. If the target stops reading
// after a status of 300 or above, the node discards the rest so that the visitor can read the answer. After a 2xx it resets the
// visitor. A visitor that stops sending resets the target. In HTTP/2, a complete response or a status of 300 or above ends the
// upload.
package node
