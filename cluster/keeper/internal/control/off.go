//go:build !control

package control

// The safeguards that a control build can disable.
const (
	WallClock      = false // silence is timed on the wall clock
	UnprovenGrants = false // leases are granted without proof of leadership (R1)
	NoWaits        = false // switches do not wait for leases (R2)
	NoMarks        = false // received marks are ignored (R27)
	NoStrangers    = false // a server outside the record may acknowledge unnoticed (R28)
)
