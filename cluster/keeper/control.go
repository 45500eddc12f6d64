//go:build control

package keeper

import "github.com/zerokeeper/zero/cluster/keeper/internal/control"

// Break disables safeguards, to show that tests notice. It exists only with the build tag "control". Call Break before
// New. The flags disable, in order: the monotonic clock, the proof of leadership (R1), lease waits (R2), and received
// marks (R27).
func Break(wall, grants, waits, marks bool) {
	control.WallClock, control.UnprovenGrants, control.NoWaits, control.NoMarks = wall, grants, waits, marks
}
