// Package resend has the one rule for sending a statement again after its connection has failed. It serves plain reads, reads on
// replicas and replays alike:
//
//   - A statement that somebody has killed on the server is never sent again.
//   - A statement that has lost two servers is not sent to a third, because it may be what crashes them.
//   - A statement that had run for over 1 s when it lost a server is not sent to a second.
//
// Whether a repetition is safe for the data is the caller's question.
package resend
