//go:build control

package control

// The safeguards that keeper.Break disables. off.go explains them.
var WallClock, UnprovenGrants, NoWaits, NoMarks, NoStrangers bool
