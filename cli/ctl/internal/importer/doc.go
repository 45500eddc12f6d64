// Package importer is "zeroctl group import", which prints the configuration for an existing replication setup. Package
// ctl inspects the servers, and converts its public Topology to the one here.
package importer
