//go:build control

package rolestate

var ignoreStamps, forgetful bool

// Break disables the stamp checks (R8) or the memory's writes (R16), to prove that tests notice. It exists only under
// the build tag "control". Call it before Open.
func Break(stamps, writes bool) { ignoreStamps, forgetful = stamps, writes }
