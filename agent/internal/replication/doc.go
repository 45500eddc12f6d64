// Package replication holds what an agent knows about the replication around its server.
package replication
