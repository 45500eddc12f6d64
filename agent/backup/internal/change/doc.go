// Package change tells from a transaction's events what the transaction did to which tables.
//
// Package binlog describes an event's header. These bodies matter here. Numbers are little-endian.
//
//	query         thread:4 duration:4 databaseLength:1 error:2 statusLength:2 status database 0 statement
//	load query    as a query, with 13 more bytes before the status
//	status        a sequence of code:1 value; code 0 has flags:4, and code 1 has sql_mode:8
//	compressed    in place of the statement: 0x80+n:1 length:n zlib
//	annotation    the statement that caused the following rows; on MySQL one byte precedes it
//	table map     table:6 flags:2 length:1 database 0 length:1 name 0 ...
//	rows          table:6 ...
package change
