// Package expiry tells the operator, in the log and in metrics, when a daemon's certificates and CAs are valid.
//
// A certificate outside its period stops no daemon, so this package keeps it from going unnoticed.
package expiry
