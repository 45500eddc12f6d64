// Package memorytables gives a replica the rows of its MEMORY tables back, after a restart or a clone has emptied them.
//
// Replication skips nothing. With the applier stopped, the agent reads a table on the primary, undoes in that copy the changes
// that the relay log still holds, and writes the result outside the binary log. DESIGN.md gives the reasons.
//
// The agent writes with BINLOG statements, which run no triggers. Each has a table map and one row event, without checksums:
//
//	table map  id:6 flags:2 length:1 database 0 length:1 table 0 columns:packed types length:packed metadata nullable
//	rows       id:6 flags:2 [length:2 extra] columns:packed present [present after] rows
//	row        nulls, then the value of each column that is not NULL
//
// Version 1 of a row event, which MariaDB writes, lacks the length and the extra data. present, nullable and nulls have a bit
// for each column. A packed number is one byte below 251, or 252 and two bytes. An update has two rows for each change.
// columns.go has the values' formats.
package memorytables
