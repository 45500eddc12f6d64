// Package needs lists the server variables that a failover depends on, for the agent and for the survey before an adoption.
package needs
