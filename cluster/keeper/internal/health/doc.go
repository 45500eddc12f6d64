// Package health shows the keeper's state to operators: views, the problems of "zeroctl status", and metrics.
// It reads the other rooms and changes nothing. Only the keeper imports it.
//
//	requests.go      status, and the lists of groups, proxies, agents and switches
//	view_*.go        join the stored rows with the last heartbeats
//	problems*.go     word each problem; docs/runbook.md has a row for each
//	metrics*.go      the zero_keeper_* metrics
package health
