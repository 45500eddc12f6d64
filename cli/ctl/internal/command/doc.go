// Package command builds zeroctl's cobra commands, so that all behave alike: parent commands, checks of arguments, shared
// flags, and the wait for an accepted change.
package command
