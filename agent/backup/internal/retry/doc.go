// Package retry has all retries of storage operations. Transfer repeats one transfer during a short outage.
// Store wraps a storage, so that long work outlasts a long outage or throttling.
package retry
