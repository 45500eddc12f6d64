// Package work lists the long work of the other components, cancels full backups, and drives rolling restarts.
//
// A rolling restart decides nothing about safety. It sends the requests that an operator would send, and each has its own checks.
// Every step is recorded before it acts, so that a new leader finds the restart or the switch that the former one has begun.
package work
