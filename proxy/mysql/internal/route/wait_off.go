//go:build noreadwait

package route

// waits is false in the negative control: a replica serves reads however far it is behind.
const waits = false
