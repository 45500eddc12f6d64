// Package requiredvars lists the server variables that a failover depends on, for the agent and for the survey before an adoption.
package requiredvars
