// Package traffic is the traffic proxy. A client sends one frame of op 1 with a service, a field and a token. The
// proxy connects to the field's host and relays all further bytes. The proxy sends no answer of its own, and refuses
// by closing the connection. Package wire defines the frame.
//
// [Sections] passes connections of op 0 to a keeper, so that a client needs only one address for both ops.
package traffic
