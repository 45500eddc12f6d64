//go:build !control

package keeper

import "time"

// A build with the tag "control" can set these, to show that tests notice.
const (
	unprovenGrants = false // leases are granted without proof of leadership (R1)
	noWaits        = false // switches do not wait for leases (R2)
	noMarks        = false // received marks are ignored (R27)
)

// now is the monotonic clock for times to live.
func now() time.Time { return time.Now() }
