// Package child runs a database's programs as children of this process, which end with it.
//
// A [Command] is one run of a program. A [Server] is a private database server, which only its caller can reach.
package child
