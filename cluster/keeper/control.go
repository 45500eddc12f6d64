//go:build control

package keeper

import "github.com/zerokeeper/zero/cluster/keeper/internal/control"

// Break disables safeguards, to show that tests notice. It exists only with the build tag "control". Call Break before
// New. The flags disable, in order: the monotonic clock, the proof of leadership (R1), lease waits (R2), received
// marks (R27), and the search for strangers (R28).
func Break(wall, grants, waits, marks, strangers bool) {
	control.WallClock, control.UnprovenGrants, control.NoWaits, control.NoMarks = wall, grants, waits, marks
	control.NoStrangers = strangers
}
