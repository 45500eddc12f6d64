// Package convert translates between the database's types and zero's own: errors into wire codes, datasources into
// replication sources, and a server's state into a set of GTIDs.
package convert
