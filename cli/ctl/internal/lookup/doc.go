// Package lookup reads host groups and agents from the keepers, finds the database server that an operator's word means,
// and unpacks the texts that daemons send.
package lookup
