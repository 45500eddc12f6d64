// Package settings gives the agents their host group's server settings, replicas first, and reports what became of them.
// It stores nothing: each order follows from the live configuration and the agents' heartbeats.
package settings
