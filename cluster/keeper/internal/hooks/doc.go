// Package hooks delivers the events of switches and findings to the keeper's hooks, and asks the hooks that may veto a switch.
// Package hook runs a single program or webhook.
//
//	events.go     derives a switch's events from its record
//	delivery.go   runs the hooks for pending events
//	results.go    writes the results into the switch's record
//	veto.go       asks before a switch begins
//	notifier.go   tells the hooks of findings, and stores what they know
package hooks
