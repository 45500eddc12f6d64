// Package suspension serves the parts of a keeper that reach outside the fleet. They rest while fsm.Suspended holds.
// Package freeze ends the suspension.
package suspension
