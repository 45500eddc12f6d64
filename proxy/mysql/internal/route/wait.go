//go:build !noreadwait

package route

// waits makes a read wait until its replica has the primary's position.
const waits = true
