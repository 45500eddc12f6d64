// Package patient has all retries of storage operations. Retry repeats one transfer during a short outage.
// Store wraps a storage, so that long work outlasts a long outage or throttling.
package patient
