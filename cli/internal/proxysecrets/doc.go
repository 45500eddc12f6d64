// Package proxysecrets gives a proxy the passwords that the keepers carry.
//
// A configuration names such a password with an ordinary reference to a file. The proxy fetches the file when it first needs it,
// and keeps it in its data directory, so that it starts without keepers. Only the probe's password changes, and the leader sends the new one.
package proxysecrets
