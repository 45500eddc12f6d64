package mysql

import "time"

// RoundTrip returns the round-trip time from the host of s to the server at address, as the logins of Reach and TrySource
// have measured it. It is 0 if unknown, and does no I/O.
func RoundTrip(s *Server, address string) time.Duration { return s.shared.RoundTrip(address) }
