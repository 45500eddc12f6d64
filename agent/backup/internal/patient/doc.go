// Package patient wraps a storage, so that long work outlasts an outage or throttling.
package patient
