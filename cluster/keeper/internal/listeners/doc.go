// Package listeners knows whether the ports of transfers are open, whether clients permit their targets, and whether nodes reach each other.
//
// Each node reports for itself and for its clients. The reports are measurements, so they stay out of Raft.
// A node numbers its reports, and sends one at least every second. A new leader lacks the previous number, and asks for everything.
//
// A state counts only for the transfer, the registration and the login that it came from. Without one, a listener is unknown.
package listeners
