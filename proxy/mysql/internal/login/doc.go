// Package login speaks the server's side of the MySQL handshake with a client.
//
// The caller takes a [Handshake] through Greet, Verify, Accept, SendOK and Compress. COM_CHANGE_USER repeats the middle
// three. Between the steps the caller decides whether the user may log in: this package knows no users and no host groups.
//
// A [Throttle] computes how long the refusal of a wrong password waits.
package login
