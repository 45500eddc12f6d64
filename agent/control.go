//go:build control

package agent

import "github.com/zerokeeper/zero/agent/internal/rolestate"

// Break disables the stamp checks (R8) or the memory's writes (R16), to prove that tests notice. It exists only under
// the build tag "control". Call it before Open.
func Break(stamps, writes bool) { rolestate.Break(stamps, writes) }
