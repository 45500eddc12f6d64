// Package gauge holds what the benchmarks share: readings of processes, medians, report files and the start of a peer.
package gauge
