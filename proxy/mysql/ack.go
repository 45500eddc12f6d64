//go:build !nolease && !control

package mysql

// leases turns on two checks. An OK is relayed only under a live lease of the same primary (R12c).
// The end of a lease pauses or aborts the work in flight (R12d).
const leases = true
