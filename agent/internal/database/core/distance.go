package core

import "time"

// connectTrips bounds the round trips in which a replica logs in to its source, asks for its settings and starts the dump.
const connectTrips = 30

// RoundTrip returns the round-trip time to another server, or 0 if it is unknown.
func (s *Server) RoundTrip(address string) time.Duration { return s.distances.To(address) }

// ConnectTimeout bounds the wait for a replica's connection to the source at address.
func (s *Server) ConnectTimeout(address string) time.Duration {
	return s.Cfg.StatementTimeout + connectTrips*s.RoundTrip(address)
}
