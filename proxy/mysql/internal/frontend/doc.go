// Package frontend is the proxy's connection to a client, as package backend is its connection to a server.
//
// A [Conn] holds the options that the client negotiated, and reads one [Command] at a time. A command stays in the read
// buffer until it is consumed, so that the proxy can send it again after a failure without having copied it.
package frontend
