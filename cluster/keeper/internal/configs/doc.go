// Package configs publishes versions of a cluster's configuration, and brings every proxy to the live version.
//
//	requests.go   push, rollback, fetch, list and show
//	publish.go    validates a version and writes it to the log
//	removals.go   what a version removes or brings back
//	push.go       delivers a version to the proxies, and undoes a version that one refuses
//	turns.go      one delivery for each proxy at a time
package configs
