//go:build !control

package fsm

// A build with the tag "control" can disable these checks, as negative controls for tests.
const (
	ignoreSums     = false // checksums of log entries
	ignoreSessions = false // deduplication of retries
)
