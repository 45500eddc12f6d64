// Package benchmark is "zeroctl bench": it runs the loads of package cli/bench against the keepers, and prints their
// reports.
package benchmark
