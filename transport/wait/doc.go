// Package wait has the pauses of loops: a sleep that ends with its context, a back-off, a limit on events in
// each period, and an accept loop that outlasts errors.
package wait
