// Package confirmed keeps the position up to which a proxy has confirmed commits to its clients.
//
// The keepers compare a server with that position before they open it for writes. A position that is too high would refuse a
// sound server, so a commit counts only for the era and the primary that were known when its statement was sent.
package confirmed
