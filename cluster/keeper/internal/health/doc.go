// Package health shows the keeper's state to operators: views, the findings of "zeroctl status", and metrics.
// It reads the other components and changes nothing. Only the keeper imports it.
//
//	requests.go      status, and the lists of groups, proxies, agents and switches
//	view_*.go        join the stored rows with the last heartbeats
//	findings.go      runs all checks
//	situations.go    finds what makes a finding mean less; package incident has the table
//	check_*.go       word the findings; transport/finding has their kinds
//	metrics*.go      the zero_keeper_* metrics
package health
