// Package fullcopy streams a copy of the server that the binary log can continue, for a full backup or a clone.
//
// With binlog_format MIXED or STATEMENT, a temporary table lives in the binary log from its CREATE to its DROP. No copy has
// the table, so replication or a replay fails on a copy whose position lies between the two.
package fullcopy
