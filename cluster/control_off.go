//go:build !control

package cluster

// A build with the tag "control" can set these faults, to show that the tests
// detect them.
const (
	noSync        = false // the log is written without fsync
	unprovenReads = false // any keeper serves reads, leader or not
	noSums        = false // entries' checksums are ignored
)
