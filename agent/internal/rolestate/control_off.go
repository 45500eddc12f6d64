//go:build !control

package rolestate

// A build with the tag "control" can set these switches, to prove that tests notice.
const (
	ignoreStamps = false // orders and grants of any stamp are obeyed (R8)
	forgetful    = false // nothing is on the disk before an answer (R16)
)
